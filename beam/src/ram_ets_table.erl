%% @private
%% @doc Creates, opens and describes the tables of `ram_ets'.
-module(ram_ets_table).

-export([new/2, create/3, find/1, open/1, read/2, write/2, update/2, info/2, item/3]).
-export([stored_name/1]).

-include("ram.hrl").

%% Longer than the 5 s in which a supervisor counts restarts by default.
-define(QUORUM_WAIT_MS, 10000).

-spec new(ram_ets:table(), [ram_ets:option()]) -> ram_ets:table().
new(Table, Options) when is_atom(Table), length(Options) >= 0 ->
    {Type, At} = lists:foldl(fun option/2, {set, 1}, Options),
    Indexed = [Position || {index, Positions} <- Options, Position <- Positions],
    lists:member(At, Indexed) andalso
        ram_error:badarg("index names the position of the key, which needs no index; positions "
                         "count from 1, as keypos does", At),
    Ensure = fun() -> ensure(Table, Type, At) end,
    ok = case ram_transaction:is_running() of
             true ->
                 Ensure();
             false ->
                 ok = ram_bootstrap_delay:await(),
                 ram_node:retry_for_quorum(Ensure, ram_deadline:in(?QUORUM_WAIT_MS))
         end,
    Name = stored_name(Table),
    ok = ram_transaction:after_commit(fun() -> ram_ets_indexes:add(Name, Indexed) end),
    _ = lists:member(named_table, Options) orelse warn_of_sharing(Table),
    Table;
new(Table, Options) ->
    ram_error:badarg("expected an atom and a list of options", {Table, Options}).

option({keypos, At}, {Type, _}) when is_integer(At), At > 0 ->
    {Type, At};
option({index, Positions}, Chosen) ->
    are_positions(Positions) orelse
        ram_error:badarg("index takes a list of positions that count from 1, such as "
                         "[#record.field]", Positions),
    Chosen;
option(Type, {_, At}) when Type =:= set; Type =:= ordered_set; Type =:= bag;
                           Type =:= duplicate_bag ->
    {Type, At};
option(Option, Chosen) when Option =:= named_table; Option =:= public; Option =:= protected;
                            Option =:= compressed; Option =:= {heir, none} ->
    Chosen;
option({Hint, _}, Chosen) when Hint =:= read_concurrency; Hint =:= write_concurrency;
                               Hint =:= decentralized_counters ->
    Chosen;
option(Option, _) when Option =:= private; element(1, Option) =:= heir ->
    refuse_ownership(Option);
option(Option, _) ->
    ram_error:badarg("not an option of a table", Option).

are_positions([At | Rest]) -> is_integer(At) andalso At > 0 andalso are_positions(Rest);
are_positions(Other) -> Other =:= [].

-spec refuse_ownership(term()) -> no_return().
refuse_ownership(Culprit) ->
    ram_error:badarg("no process owns a replicated table; use public and no heir, or keep this "
                     "table in ets", Culprit).

warn_of_sharing(Table) ->
    Text = ["the table ", atom_to_binary(Table), " was created without named_table, but all tables "
            "of ram_ets that have one name are the same table. Pass named_table, and give separate "
            "tables separate names"],
    ram_log:warn_once({unnamed_table, Table}, Text).

ensure(Table, Type, At) ->
    Current = ram_data:catch_up(#options{table = stored_name(Table)}),
    case ram_catalog:look_up(Current) of
        undefined ->
            case create(Table, Type, At, Current) of
                true -> ok;
                false -> ensure(Table, Type, At)
            end;
        Found ->
            case [{Item, item(Item, Table, Found)} || Item <- [type, keypos]] of
                [{type, Type}, {keypos, At}] -> ok;
                Other -> ram_error:badarg("the table exists with another type or keypos", Other)
            end
    end.

%% @doc Returns `false' if the table exists.
-spec create(ram_ets:table(), ram_ets:type(), pos_integer()) -> boolean().
create(Table, Type, At) ->
    create(Table, Type, At, #options{table = ram_options:table_name(Table)}).

create(Table, Type, At, #options{barrier = Barrier} = Named) ->
    case ram_catalog:of_type(Type, At, Named) of
        #options{bag = false} = Options ->
            define(Options);
        Options ->
            Create = fun() -> find(Table) =:= undefined andalso create_bag(Table, Options) end,
            ram_transaction:run(Create, Barrier, ram_deadline:in(?DEFAULT_TIMEOUT_MS))
    end.

create_bag(Table, Options) ->
    ram_data:range(ram_range:hashed(), 1, Options) =:= {[], done} orelse
        ram_error:badarg("a table of that name has keys and is no bag; call ram:clear/1, or use "
                         "another name", Table),
    define(Options).

define(Options) ->
    ram_data:commit(ram_catalog:define(Options), Options) =/= conflict.

-spec find(ram_ets:table()) -> ram_options:t() | undefined.
find(Table) ->
    ram_catalog:find(stored_name(Table)).

-spec open(ram_ets:table()) -> ram_options:t().
open(Table) ->
    existing(find(Table), Table).

%% @doc Calls `Read' with the open table, and again if the table was replaced meanwhile.
-spec read(ram_ets:table(), fun((ram_options:t()) -> Result)) -> Result.
read(Table, Read) ->
    ram_catalog:read(open(Table), fun(Options) -> Read(existing(Options, Table)) end).

%% @doc Calls `Write' with the open table, and again if its commit finds that the table has changed.
%% It is a plain write, as in {@link ram_catalog:write/2}.
-spec write(ram_ets:table(), fun((ram_options:t()) -> Result)) -> Result.
write(Table, Write) ->
    Open = fun(Options) -> Write(existing(ram_catalog:find_for_write(Options), Table)) end,
    ram_catalog:write(#options{table = stored_name(Table)}, Open).

%% @doc The same for a write that reads first.
-spec update(ram_ets:table(), fun((ram_options:t()) -> Result)) -> Result.
update(Table, Write) ->
    Options = #options{table = stored_name(Table)},
    ram_catalog:retry(fun() -> Write(existing(ram_catalog:find_for_write(Options), Table)) end).

-spec stored_name(ram_ets:table()) -> binary().
stored_name(Table) when is_atom(Table) -> ram_options:table_name(Table);
stored_name(Other) -> ram_error:badarg("a table is named by an atom", Other).

existing(None, Table) when None =:= undefined; None#options.definition =:= <<>> ->
    ram_error:badarg("no such table; create it with ram_ets:new/2", Table);
existing(Options, _) ->
    Options.

-spec info(ram_ets:table(), ram_options:t()) -> [{atom(), term()}].
info(Table, Options) ->
    [{Item, item(Item, Table, Options)}
     || Item <- [name, type, keypos, size, named_table, protection, id, node, heir, compressed,
                 read_concurrency, write_concurrency, decentralized_counters]].

-spec item(term(), ram_ets:table(), ram_options:t()) -> term().
item(Item, Table, _) when Item =:= name; Item =:= id -> Table;
item(type, _, Options) -> ram_catalog:type(Options);
item(keypos, _, #options{keypos = At}) -> At;
item(size, _, #options{bag = false} = Options) -> ram_data:size(Options);
item(size, _, Options) ->
    Add = fun({Key, Row}, Count) -> Count + length(ram_ets_row:decode(Key, Row, Options)) end,
    sum(Add, Options);
item(memory, _, Options) ->
    Add = fun({Key, Value}, Bytes) -> Bytes + byte_size(Key) + byte_size(Value) end,
    ceil(sum(Add, Options) / erlang:system_info(wordsize));
item(index, _, #options{table = Name}) -> ram_ets_indexes:positions(Name);
item(named_table, _, _) -> true;
item(protection, _, _) -> public;
item(node, _, _) -> node();
item(heir, _, _) -> none;
item(Item, _, _) when Item =:= compressed; Item =:= read_concurrency; Item =:= write_concurrency;
                      Item =:= decentralized_counters; Item =:= fixed; Item =:= safe_fixed;
                      Item =:= safe_fixed_monotonic_time ->
    false;
item(owner, _, _) -> refuse_ownership(owner);
item(Other, _, _) -> ram_error:badarg("unsupported item", Other).

sum(Add, Options) ->
    ram_catalog:traverse(Options, fun(With) -> ram_data:fold(Add, 0, With) end).

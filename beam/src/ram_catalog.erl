%% @private
%% @doc The definitions of the tables of `ram_ets', and how the calls of `ram' respect them.
%%
%% A write depends on the definition that it was encoded for, or on there being none. So its options
%% carry a `guard', which {@link ram_data} commits with it. If that fails, the write starts again.
%% So a plain write needs no read barrier for the definition, unless it is refused.
%% A read names the definition to the NIF, which compares it in the snapshot that has the rows.
-module(ram_catalog).

-export([find/1, find/2, find_for_write/1, confirm/1, created/1, names/0, type/1, of_type/3]).
-export([define/1, undefine/1, describe/2, locate/3, refuse_bag/1, retry/1, read/2, traverse/2]).
-export([look_up/1, is_ordered/1, write/2]).

-include("ram.hrl").

%% Maps the name of each table to its definition: docs/formats/beam-key.md.
-define(CATALOG, <<"ram.tables">>).

-spec find(binary()) -> ram_options:t() | undefined.
find(Name) ->
    find(Name, lease).

-spec find(binary(), ram_nif:read_mode()) -> ram_options:t() | undefined.
find(Name, Mode) ->
    look_up(#options{table = Name, reads = Mode}).

%% @doc As {@link find/2}, for a call that may have passed its read barrier.
-spec look_up(ram_options:t()) -> ram_options:t() | undefined.
look_up(#options{table = Name, reads = Mode} = Options) ->
    case read_quickly(Name, Mode) of
        wait ->
            Current = ram_data:catch_up(Options),
            InCatalog = Current#options{table = ?CATALOG, definition = unknown},
            if_defined(ram_data:read(ram_key:encode(Name), InCatalog), Current);
        Quick ->
            if_defined(Quick, Options)
    end.

if_defined(none, _) -> undefined;
if_defined(Stored, Options) -> defined_as(Stored, Options).

read_quickly(Name, Mode) ->
    case ram_transaction:is_running() of
        true -> wait;
        false -> ram_nif:definition(Name, Mode)
    end.

%% @doc Also `false' if that cannot be told without waiting.
-spec is_ordered(binary()) -> boolean().
is_ordered(Name) ->
    case ram_nif:fetch(?CATALOG, Name, lease) of
        {ok, {ordered_set, _}} -> true;
        _ -> false
    end.

%% @doc Requires {@link retry/1} or {@link write/2} around it and the write.
-spec find_for_write(ram_options:t()) -> ram_options:t() | undefined.
find_for_write(Options) ->
    case ram_transaction:is_running() orelse read_guarded(read, Options) of
        true -> look_up(Options);
        {Stored, Guarded} -> if_defined(Stored, Guarded)
    end.

%% @doc Raises `badarg' unless the table still has this definition.
-spec confirm(ram_options:t()) -> ok.
confirm(Options) ->
    check_same(look_up(Options), Options).

check_same(#options{definition = <<_, _/binary>>} = Now, #options{table = Name} = Options) ->
    definition(Now) =:= definition(Options) orelse
        ram_error:badarg("the table was deleted, and another has its name", Name),
    ok;
check_same(_, #options{table = Name}) ->
    ram_error:badarg("the table was deleted", Name).

%% @doc Tells a table from a later one with the same name and definition.
-spec created(ram_options:t()) -> ram_nif:revision().
created(#options{table = Name}) ->
    element(2, ram_node:read_now(?CATALOG, ram_key:encode(Name))).

defined_as(None, Options) when None =:= none; None =:= <<>> ->
    Options#options{definition = <<>>, ordered = false, bag = false, keypos = 1};
defined_as(Stored, Options) ->
    decoded(ram_value:decode(Stored),
            Options#options{definition = Stored, ordered = false, bag = false}).

decoded(At, Options) when is_integer(At) -> of_type(set, At, Options);
decoded({ordered_set, At}, Options) -> of_type(ordered_set, At, Options);
decoded(<<"bag ", At/binary>>, Options) -> of_type(bag, binary_to_integer(At), Options);
decoded(<<"duplicate_bag ", At/binary>>, Options) ->
    of_type(duplicate_bag, binary_to_integer(At), Options);
decoded(_, #options{table = Name}) ->
    ram_error:badarg("the table has a type that this version of ram does not know; upgrade this "
                     "node", Name).

%% A bag's is text, so that the node can tell that a dump has one.
definition(#options{bag = false, ordered = false, keypos = At}) -> At;
definition(#options{bag = false, keypos = At}) -> {ordered_set, At};
definition(#options{bag = Type, keypos = At}) ->
    <<(atom_to_binary(Type))/binary, " ", (integer_to_binary(At))/binary>>.

-spec of_type(ram_ets:type(), pos_integer(), ram_options:t()) -> ram_options:t().
of_type(set, At, Options) -> Options#options{keypos = At};
of_type(ordered_set, At, Options) -> Options#options{ordered = true, keypos = At};
of_type(Bag, At, Options) -> Options#options{bag = Bag, keypos = At}.

-spec type(ram_options:t()) -> ram_ets:type().
type(#options{ordered = true}) -> ordered_set;
type(#options{bag = false}) -> set;
type(#options{bag = Type}) -> Type.

-spec names() -> [binary()].
names() ->
    Add = fun({Key, _}, Names) -> [ram_key:decode(Key) | Names] end,
    ram_data:fold(Add, [], #options{table = ?CATALOG}).

%% @doc The operations that create a table. They conflict if it exists.
-spec define(ram_options:t()) -> [ram_nif:operation()].
define(#options{table = Name, ordered = Ordered} = Options) ->
    Key = ram_key:encode(Name),
    [{if_absent, ?CATALOG, Key}, {put, ?CATALOG, Key, ram_value:encode(definition(Options))}
     | [{create_ordered, Name} || Ordered]].

%% @doc The operations that delete a table.
-spec undefine(ram_options:t()) -> [ram_nif:operation()].
undefine(#options{table = Name, ordered = Ordered}) ->
    [case Ordered of true -> {drop, Name}; false -> {clear, Name} end,
     {erase, ?CATALOG, ram_key:encode(Name)}].

%% @doc Adds the table's type and key position to the options of a read, and for a write also the
%% guard. Any wait for the cluster is deducted from their timeout.
-spec describe(read | write, ram_options:t()) -> ram_options:t().
describe(_, #options{table = Table, raw = Raw} = Options) when Raw; Table =:= ?DEFAULT_TABLE ->
    Options;
describe(read, #options{table = Table, reads = Mode} = Options) ->
    case read_quickly(Table, Mode) of
        wait ->
            {Stored, Rest} =
                peek(read, ?CATALOG, ram_key:encode(Table), ram_data:catch_up(Options)),
            defined_as(Stored, Rest);
        Stored ->
            defined_as(Stored, Options)
    end;
describe(write, Options) ->
    describe_guarded(write, Options).

describe_guarded(_, #options{table = Table, raw = Raw} = Options)
  when Raw; Table =:= ?DEFAULT_TABLE ->
    Options;
describe_guarded(Kind, Options) ->
    {Stored, Guarded} = read_guarded(Kind, Options),
    defined_as(Stored, Guarded).

read_guarded(Kind, #options{table = Table} = Options) ->
    Key = ram_key:encode(Table),
    case ram_transaction:is_running() of
        true ->
            {ram_transaction:rely_on(?CATALOG, Key), Options};
        false ->
            #options{barrier = Barrier, timeout = Timeout} = Current =
                case Options of
                    #options{barrier = skipped} -> Options;
                    _ -> ram_data:catch_up(Kind, Options)
                end,
            Deadline = ram_bootstrap_delay:deadline(Timeout),
            {Stored, Guard} = ram_node:read_for_update(Kind, ?CATALOG, Key, Barrier, Deadline),
            {Stored, Current#options{guard = Guard, timeout = ram_deadline:left(Deadline)}}
    end.

%% @doc Returns the key's bytes, and the described options. An `update' is guarded like a write, and
%% fails like a read. Version 0.3 wrote to an `ordered_set' with the key encoding of a `set'. Such a
%% row is used until it is deleted.
-spec locate(write | update, ram:key(), ram_options:t()) -> {binary(), ram_options:t()}.
locate(update, Key, Options) ->
    Plain = ram_options:encode_key(Key, Options),
    locate(read, Key, Plain, describe_guarded(read, Options));
locate(write, Key, Options) ->
    Plain = ram_options:encode_key(Key, Options),
    locate(write, Key, Plain, describe(write, Options)).

locate(Kind, Key, Plain, #options{table = Table, ordered = Ordered} = Described) ->
    case Ordered andalso peek(Kind, Table, Plain, Described) of
        false -> {Plain, Described};
        {none, Rest} -> {ram_key:encode_ordered(Key), expect({if_absent, Table, Plain}, Rest)};
        {_, Rest} ->
            {Plain, expect({if_present, Table, Plain}, Rest#options{ordered = false, keypos = 1})}
    end.

expect(Condition, #options{barrier = skipped, guard = Guard} = Options) ->
    Options#options{guard = Guard ++ [Condition]};
expect(_, Options) ->
    Options.

%% A read that fails as the call would, and adds no conflict to a transaction.
peek(Kind, Table, Key, #options{reads = Mode, barrier = Barrier, timeout = Timeout} = Options) ->
    case ram_transaction:is_running() of
        true ->
            {ram_transaction:peek(Table, Key), Options};
        false when Kind =:= read, Mode =:= now ->
            {element(1, ram_node:read_now(Table, Key)), Options};
        false ->
            Deadline = ram_bootstrap_delay:deadline(Timeout),
            {Stored, _} = ram_node:read(Kind, Table, Key, Barrier, Deadline),
            {Stored, Options#options{timeout = ram_deadline:left(Deadline)}}
    end.

%% @doc For the calls of `ram', whose keys have one value each.
-spec refuse_bag(ram_options:t()) -> ram_options:t().
refuse_bag(#options{bag = false} = Described) ->
    Described;
refuse_bag(#options{table = Name}) ->
    ram_error:badarg("the table is a bag, so use ram_ets; of ram's calls only ttl and expire work "
                     "on it", Name).

%% @doc Runs a write, from its look at the definition on, until its guard holds.
-spec retry(fun(() -> Result)) -> Result.
retry(Write) ->
    try
        Write()
    catch
        throw:?START_AGAIN -> retry(Write)
    end.

%% @doc As {@link retry/1}, for a plain write, which gets the options to describe. Without a read
%% lease it first goes by the definition that this node has. Only a commit can confirm that, so a
%% write that raises `badarg' runs again, after a read barrier. It must not raise that once it has
%% been applied. If it has nothing to commit, it must call {@link ram_data:confirm_skipped/1}.
-spec write(ram_options:t(), fun((ram_options:t()) -> Result)) -> Result.
write(#options{table = Table, raw = Raw} = Options, Write) ->
    Run = fun(With) -> retry(fun() -> Write(With) end) end,
    HasNoDefinition = Raw orelse Table =:= ?DEFAULT_TABLE,
    case HasNoDefinition orelse ram_transaction:is_running() orelse ram_nif:may_read(none) of
        true ->
            Run(Options);
        false ->
            try
                Run(Options#options{barrier = skipped})
            catch
                error:badarg -> Run(Options);
                throw:?NEEDS_BARRIER -> Run(Options)
            end
    end.

%% @doc Calls `Read' with the options, and again with new ones if the table has been replaced since
%% this call described it. Only the first run waits: a later one has found a definition that is
%% newer than the call, so this node has every write that was acknowledged before.
-spec read(ram_options:t(), fun((ram_options:t()) -> Result)) -> Result.
read(Options, Read) ->
    try
        Read(Options)
    catch
        throw:{?REDEFINED, Stored} -> read(defined_as(Stored, Options#options{reads = now}), Read)
    end.

%% @doc Calls `Read' for one step of a traversal of `ram_ets'. Raises `badarg' if the table is gone,
%% or has another type or `keypos' than the options, which may be of an earlier call.
-spec traverse(ram_options:t(), fun((ram_options:t()) -> Result)) -> Result.
traverse(#options{reads = Mode} = Options, Read) ->
    Step = fun(Now) -> ok = check_same(Now, Options), Read(Now#options{reads = Mode}) end,
    Result = read(Options, Step),
    _ = ram_transaction:is_running() andalso confirm(Options),
    Result.

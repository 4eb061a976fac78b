%% @private
%% @doc The calls of `ram' on keys and tables, which documents them. The options are parsed.
-module(ram_keys).

-export([parse_and_fetch/2, parse_and_ttl/2, fetch_with_barrier/2]).
-export([fetch/2, put/3, put_new/3, put_new/4, delete/2, take/2, incr/3, update/4]).
-export([get_and_update/4, expire/3, scan/2, size/1, clear/1, watch/2, watch_table/1]).
-export_type([cursor/0]).

-compile({no_auto_import, [size/1]}).

-include("ram.hrl").

%% It has the type and `keypos' of the table at the scan's start.
-type cursor() :: start | {non_neg_integer(), map(), {ram_ets:type(), pos_integer()}}.

-spec fetch(ram:key(), ram_options:t()) -> {ok, ram:value()} | error.
fetch(Key, Options) ->
    fetched(ram_data:fetch_quickly(Key, Options), Key, Options).

%% @doc Also returns the options with the read barrier that it has passed, if any.
-spec fetch_with_barrier(ram:key(), ram_options:t()) ->
    {{ok, ram:value()} | error, ram_options:t()}.
fetch_with_barrier(Key, Options) ->
    case ram_data:fetch_quickly(Key, Options) of
        wait -> Current = ram_data:catch_up(Options), {fetched(wait, Key, Current), Current};
        Tried -> {fetched(Tried, Key, Options), Options}
    end.

%% @doc If the only option is an atom as the table, the usual hit or miss needs no parsing.
-spec parse_and_fetch(ram:key(), ram:options()) -> {ok, ram:value()} | error.
parse_and_fetch(Key, #{table := Table} = Options)
  when map_size(Options) =:= 1, is_atom(Table) ->
    case ?MAY_READ_QUICKLY(Key) andalso ram_nif:fetch(Table, Key, lease) of
        {ok, _} = Found -> Found;
        error -> error;
        Slow when Slow =:= wait; Slow =:= false -> fetch(Key, ram_options:parse(Options));
        Other ->
            case Other =:= none andalso misses_in_ordered_set(Table, Key) of
                true -> error;
                false -> fetched(Other, Key, ram_options:parse(Options))
            end
    end;
parse_and_fetch(Key, Options) ->
    fetch(Key, ram_options:parse(Options)).

misses_in_ordered_set(Table, Key) ->
    ram_nif:member(Table, Key) =:= false andalso ram_catalog:is_ordered(atom_to_binary(Table)).

fetched(wait, Key, #options{table = Table, raw = Raw} = Options) ->
    Encoded = ram_options:encode_key(Key, Options),
    With = if Raw; Table =:= ?DEFAULT_TABLE -> Options; true -> ram_data:catch_up(Options) end,
    as_defined(ram_data:read(Encoded, With), Key, With);
fetched({stored, Bytes}, Key, Options) -> as_defined(Bytes, Key, Options);
fetched(none, Key, Options) -> as_defined(none, Key, Options);
fetched(Found, _, _) -> Found.

%% `Stored' is what the key has if it is encoded as in a set. Only a miss needs the definition, or
%% what looks like the row of a bag. A second read of that key need not wait again.
as_defined(Stored, _, #options{table = Table, raw = Raw} = Options)
  when Raw; Table =:= ?DEFAULT_TABLE ->
    decode(Stored, Options);
as_defined(Stored, Key, Options) ->
    Read = fun(#options{ordered = Ordered} = Described) ->
        With = case Ordered of true -> Described; false -> Described#options{reads = now} end,
        Encoded = ram_options:encode_key(Key, ram_catalog:refuse_bag(With)),
        decode(ram_data:read(Encoded, With), With)
    end,
    case Stored =:= none orelse ram_value:is_bag(Stored) of
        true -> ram_catalog:read(ram_catalog:describe(read, Options), Read);
        false -> decode(Stored, Options)
    end.

describe(Kind, Options) ->
    ram_catalog:refuse_bag(ram_catalog:describe(Kind, Options)).

%% Calls `Write' with the key's bytes and the described options, until its commit finds the table
%% as described.
write(Kind, Key, Options, Write) ->
    Run = fun(With) ->
        {Bytes, Described} = ram_catalog:locate(Kind, Key, With),
        Write(Bytes, ram_catalog:refuse_bag(Described))
    end,
    case Kind of
        write -> ram_catalog:write(Options, Run);
        update -> ram_catalog:retry(fun() -> Run(Options) end)
    end.

-spec put(ram:key(), ram:value(), ram_options:t()) -> ok.
put(Key, Value, Options) ->
    write(write, Key, Options, fun(Bytes, Described) ->
        {ok, _, _} = ram_data:commit([put_operation(Key, Bytes, Value, Described)], Described),
        ok
    end).

-spec put_new(ram:key(), ram:value(), ram_options:t()) -> boolean().
put_new(Key, Value, Options) ->
    put_new(Key, Value, fun(_, Commit) -> Commit([]) end, Options).

%% @doc `Admit' gets the size of the key and the value. It returns `false', or the result of its
%% second argument, which commits with further conditions.
-spec put_new(ram:key(), ram:value(), Admit, ram_options:t()) -> boolean()
    when Admit :: fun((non_neg_integer(), fun(([ram_nif:operation()]) -> boolean())) -> boolean()).
put_new(Key, Value, Admit, #options{table = Table} = Options) ->
    write(write, Key, Options, fun(Bytes, Described) ->
        Put = put_operation(Key, Bytes, Value, Described),
        Admit(byte_size(Bytes) + byte_size(element(4, Put)), fun(Conditions) ->
            ram_data:commit(Conditions ++ [{if_absent, Table, Bytes}, Put], Described) =/= conflict
        end)
    end).

put_operation(Key, Bytes, Value, #options{table = Table, ttl = Ttl} = Described) ->
    Encoded = ram_options:encode_value(Key, Value, none, Described),
    case is_integer(Ttl) of
        true -> {put, Table, Bytes, Encoded, Ttl};
        false -> {put, Table, Bytes, Encoded}
    end.

-spec delete(ram:key(), ram_options:t()) -> ok.
delete(Key, #options{table = Table} = Options) ->
    write(write, Key, Options, fun(Bytes, Described) ->
        {ok, _, _} = ram_data:commit([{erase, Table, Bytes}], Described),
        ok
    end).

-spec take(ram:key(), ram_options:t()) -> {ok, ram:value()} | error.
take(Key, #options{table = Table} = Options) ->
    Take = fun(Bytes, Described) ->
        {ram_data:commit([{take, Table, Bytes}], Described), Described}
    end,
    {{ok, Taken, _}, With} = write(write, Key, Options, Take),
    decode(case is_binary(Taken) of true -> Taken; false -> none end, With).

-spec incr(ram:key(), integer(), ram_options:t()) -> integer().
incr(Key, By, #options{table = Table, ttl = Ttl} = Options) when ?IS_INT64(By) ->
    write(write, Key, Options, fun(Bytes, Described) ->
        Described#options.keypos =:= 1 orelse
            ram_error:badarg("the table's keypos is not 1; use ram_ets:update_counter/3"),
        Expire = [{set_ttl_if_none, Table, Bytes, Ttl} || is_integer(Ttl)],
        case ram_data:commit([{add, Table, Bytes, By} | Expire], Described) of
            {ok, Sum, _} when is_integer(Sum) -> Sum;
            bad_number -> ram_error:badarg("the value or the sum is no 64-bit integer; key", Key)
        end
    end);
incr(_, By, _) ->
    ram_error:badarg("the increment is no 64-bit integer", By).

-spec update(ram:key(), ram:value(), fun((ram:value()) -> ram:value()), ram_options:t()) -> ok.
update(Key, Default, Fun, Options) ->
    ram_error:check_fun(Fun, 1),
    ok = modify(Key, fun({ok, Old}) -> {ok, Fun(Old)}; (error) -> {ok, Default} end, Options).

-spec get_and_update(ram:key(), ram:value(), fun((ram:value()) -> {Reply, ram:value()}),
                     ram_options:t()) -> Reply.
get_and_update(Key, Default, Fun, Options) ->
    ram_error:check_fun(Fun, 1),
    modify(Key, fun({ok, Old}) -> Fun(Old); (error) -> Fun(Default) end, Options).

modify(Key, Change, Options) ->
    write(update, Key, Options#options{reads = lease}, fun(Bytes, Described) ->
        #options{raw = Raw, ordered = Ordered, keypos = At} = Described,
        Decode = fun(Old) -> {Old, decode(Old, Described)} end,
        Apply = fun({Old, Found}) ->
            case Change(Found) of
                {Reply, New} -> {Reply, change(Key, New, Old, Described)};
                Other -> ram_error:badarg("the fun must return {Reply, NewValue}", Other)
            end
        end,
        ram_data:modify(Bytes, {{value, Raw, Ordered, At}, Decode, Apply}, Described)
    end).

change(Key, New, Old, Options) ->
    Encode = fun() -> ram_options:encode_value(Key, New, Old, Options) end,
    case ram_options:keeps_form(Key, New, Old, Options) of
        true -> {{Old, {ok, New}}, Encode};
        false -> Encode()
    end.

decode(none, _) -> error;
decode(Bytes, Options) -> {ok, ram_options:decode_value(Bytes, Options)}.

-spec expire(ram:key(), ram:ttl(), ram_options:t()) -> boolean().
expire(Key, Ttl, #options{table = Table} = Options) ->
    ram_catalog:write(Options, fun(With) ->
        {Bytes, Described} = ram_catalog:locate(write, Key, With),
        Edit =
            case ram_options:ttl(Ttl) of
                infinity -> {remove_ttl, Table, Bytes};
                _ -> {set_ttl, Table, Bytes, Ttl}
            end,
        ram_data:commit([{if_present, Table, Bytes}, Edit], Described) =/= conflict
    end).

-spec parse_and_ttl(ram:key(), ram:options()) -> {ok, timeout()} | error.
parse_and_ttl(Key, Options) ->
    Parsed = ram_options:parse(Options),
    Tried = ram_data:contains_quickly(Key, Parsed),
    case Tried =:= none andalso ram_nif:member(maps:get(table, Options, <<>>), Key) =:= false of
        true -> error;  % nor is it there as an ordered_set encodes it
        false -> ttl(Tried, Key, Parsed)
    end.

%% The first argument says whether the table has the key as a `set' encodes it. Version 0.3 wrote
%% such keys to an `ordered_set' too.
ttl(error, _, _) ->
    error;
ttl(ok, Key, #options{table = Table} = Options) ->
    case ram_node:ttl_now(Table, ram_key:encode(Key)) of
        {none, _} -> ttl(wait, Key, Options);
        {Left, _} -> {ok, Left}
    end;
ttl(none, Key, Options) ->
    read_ttl(fun(With) -> ram_data:ttl(ram_options:encode_key(Key, With), With) end, Options);
ttl(wait, Key, Options) ->
    Plain = ram_options:encode_key(Key, Options),
    Read = fun(#options{ordered = Ordered} = Described) ->
        case ram_data:ttl(Plain, Described) of
            none when Ordered -> ram_data:ttl(ram_key:encode_ordered(Key), Described);
            Found -> Found
        end
    end,
    read_ttl(Read, Options).

read_ttl(Read, Options) ->
    case ram_catalog:read(ram_catalog:describe(read, Options), Read) of
        none -> error;
        Left -> {ok, Left}
    end.

-spec scan(cursor(), ram_options:t()) -> {[{ram:key(), ram:value()}], cursor() | done}.
scan({Position, Skipped, Shape}, Options) when is_map(Skipped) ->
    scan({Position, Skipped}, Shape, Options);
scan(start, Options) ->
    scan(start, any, Options);
scan(Other, _) ->
    ram_error:badarg("not a cursor", Other).

%% Another type encodes the keys differently, so the scan could miss one that both tables have. A
%% table that was only deleted has none.
scan(Cursor, Expected, #options{table = Table} = Options) ->
    Read = fun(#options{definition = Definition, keypos = At} = Described) ->
        case {ram_catalog:type(ram_catalog:refuse_bag(Described)), At} of
            Shape when Expected =:= any; Expected =:= Shape ->
                scan_step(Cursor, Shape, Described);
            _ ->
                Definition =:= <<>> andalso ram_data:scan(start, Described) =:= {[], done} orelse
                    ram_error:badarg("the table got another type or keypos during the scan; start "
                                     "again", Table),
                {[], done}
        end
    end,
    ram_catalog:read((ram_catalog:describe(read, Options))#options{reads = lease}, Read).

scan_step(Cursor, Shape, Described) ->
    {Rows, Next} = ram_data:scan(Cursor, Described),
    {[{ram_options:decode_key(Key, Described), ram_options:decode_value(Value, Described)}
      || {Key, Value} <- Rows],
     case Next of done -> done; {Position, Skipped} -> {Position, Skipped, Shape} end}.

-spec size(ram_options:t()) -> non_neg_integer().
size(Options) ->
    ram_data:size(describe(read, Options#options{reads = lease})).

-spec clear(ram_options:t()) -> ok.
clear(#options{table = Table} = Options) ->
    ram_catalog:write(Options, fun(With) ->
        {ok, _, _} = ram_data:commit([{clear, Table}], describe(write, With)),
        ok
    end).

-spec watch(ram:key(), ram_options:t()) -> {ok, reference()}.
watch(Key, Options) ->
    start_watch(Options, fun(Described) ->
        ram_watch:start(ram_options:encode_key(Key, Described), Described)
    end).

-spec watch_table(ram_options:t()) -> {ok, reference()}.
watch_table(Options) ->
    start_watch(Options, fun(#options{timeout = Left, barrier = Barrier}) ->
        ram_watch:start(all, Options#options{timeout = Left, barrier = Barrier})
    end).

start_watch(#options{timeout = Timeout} = Options, Start) ->
    Deadline = ram_bootstrap_delay:deadline(Timeout),
    Try = fun() ->
        Start(describe(read, Options#options{reads = lease, timeout = ram_deadline:left(Deadline)}))
    end,
    ram_node:retry_for_quorum(Try, Deadline).

%% @private
%% @doc The definitions of the tables of `ram_ets', and how the calls of `ram' respect them.
-module(ram_catalog).

-export([find/1, names/0, define/3, undefine/1, describe/2, locate/3]).

-include("ram.hrl").

%% Maps the name of each table to its key position, or to `{ordered_set, KeyPosition}'.
-define(CATALOG, <<"ram.tables">>).

-spec find(binary()) -> ram_options:t() | undefined.
find(Name) ->
    case ram_data:fetch(Name, #options{table = ?CATALOG}) of
        error -> undefined;
        Found -> defined_as(Found, #options{table = Name})
    end.

defined_as(error, Options) -> Options;
defined_as({stored, none}, Options) -> Options;
defined_as({stored, Bytes}, Options) -> defined_as({ok, ram_value:decode(Bytes)}, Options);
defined_as({ok, {ordered_set, At}}, Options) -> Options#options{ordered = true, keypos = At};
defined_as({ok, At}, Options) -> Options#options{keypos = At}.

-spec names() -> [binary()].
names() ->
    Add = fun({Key, _}, Names) -> [ram_key:decode(Key) | Names] end,
    ram_data:fold(Add, [], #options{table = ?CATALOG}).

%% @doc The operations that create a table. They conflict if it exists.
-spec define(binary(), boolean(), pos_integer()) -> [ram_nif:operation()].
define(Name, Ordered, KeyPosition) ->
    Key = ram_key:encode(Name),
    Definition = case Ordered of true -> {ordered_set, KeyPosition}; false -> KeyPosition end,
    [{if_absent, ?CATALOG, Key}, {put, ?CATALOG, Key, ram_value:encode(Definition)}
     | [{create_ordered, Name} || Ordered]].

%% @doc The operations that delete a table.
-spec undefine(ram_options:t()) -> [ram_nif:operation()].
undefine(#options{table = Name, ordered = Ordered}) ->
    [case Ordered of true -> {drop, Name}; false -> {clear, Name} end,
     {erase, ?CATALOG, ram_key:encode(Name)}].

%% @doc Adds the table's type and key position to the options of a read or a write. Any wait for
%% the cluster is deducted from their timeout.
-spec describe(read | write, ram_options:t()) -> ram_options:t().
describe(_, #options{table = Table, raw = Raw} = Options) when Raw; Table =:= ?DEFAULT_TABLE ->
    Options;
describe(Kind, #options{table = Table} = Options) ->
    case not ram_transaction:is_running() andalso ram_nif:fetch(?CATALOG, Table, lease) of
        Slow when Slow =:= false; Slow =:= wait ->
            {Stored, Rest} = peek(Kind, ?CATALOG, ram_key:encode(Table), Options),
            defined_as({stored, Stored}, Rest);
        Found ->
            defined_as(Found, Options)
    end.

%% @doc Returns the key's bytes, and the described options. Version 0.3 wrote to an `ordered_set'
%% with the key encoding of a `set'. Such a row is used until it is deleted.
-spec locate(read | write, ram:key(), ram_options:t()) -> {binary(), ram_options:t()}.
locate(Kind, Key, #options{table = Table} = Options) ->
    Plain = ram_options:encode_key(Key, Options),
    Described = describe(Kind, Options),
    case Described#options.ordered andalso peek(Kind, Table, Plain, Described) of
        false -> {Plain, Described};
        {none, Rest} -> {ram_key:encode_ordered(Key), Rest};
        {_, #options{timeout = Left}} -> {Plain, Options#options{timeout = Left}}
    end.

%% A read that fails as the call would, and adds no conflict to a transaction.
peek(Kind, Table, Key, #options{reads = Mode, timeout = Timeout} = Options) ->
    Deadline = ram_deadline:in(Timeout),
    Stored =
        case ram_transaction:is_running() of
            true -> ram_transaction:peek(Table, Key);
            false when Kind =:= read, Mode =:= now -> element(1, ram_node:read_now(Table, Key));
            false -> element(1, ram_node:read(Kind, Table, Key, Deadline))
        end,
    {Stored, Options#options{timeout = ram_deadline:left(Deadline)}}.

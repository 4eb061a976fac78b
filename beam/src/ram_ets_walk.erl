%% @private
%% @doc `first' and `next' of `ram_ets'. A key's place in a walk follows from the key alone, so a
%% walk keeps no state, and can continue from a key that was deleted.
%%
%% Only a transaction remembers something: like its other traversals of a table that is not ordered,
%% a walk skips the keys that the transaction has added since `first'.
-module(ram_ets_walk).

-export([first/3, next/4]).

-include("ram.hrl").

%% The key alone, or `{Key, Objects}'.
-type form() :: key | with_objects.

-spec first(ram_ets:table(), ram_range:direction(), form()) -> term().
first(Table, Direction, Form) ->
    Options = ram_ets_table:open(Table),
    _ = skips_added(Options) andalso ram_transaction:begin_walk(Options#options.table),
    first_in(all(Direction, Options), 1, Form, Options).

-spec next(ram_ets:table(), ram:key(), ram_range:direction(), form()) -> term().
next(Table, Key, Direction, Form) ->
    Options = ram_ets_table:open(Table),
    Rest = ram_range:beyond(ram_options:encode_key(Key, Options), all(Direction, Options)),
    first_in(Rest, 1, Form, Options).

all(Direction, #options{ordered = true}) -> ram_range:all(Direction);
all(_, _) -> ram_range:hashed().

skips_added(#options{ordered = Ordered}) ->
    not Ordered andalso ram_transaction:is_running().

added(#options{table = Name} = Options) ->
    case skips_added(Options) of
        true -> ram_transaction:added_before_walk(Name);
        false -> all
    end.

%% Chunks grow while they are empty, as they are where a transaction has deleted the keys.
first_in(done, _, _, _) ->
    '$end_of_table';
first_in(Range, Limit, Form, Options) ->
    Read = fun(With) -> ram_data:range(Range, Limit, added(With), With) end,
    case {ram_catalog:traverse(Options, Read), Form} of
        {{[], Rest}, _} ->
            first_in(Rest, min(8 * Limit, ?CHUNK_ROWS_MAX), Form, Options);
        {{[{Key, Row} | _], _}, key} ->
            ram_ets_row:decode_key(Key, Row, Options);
        {{[{Key, Row} | _], _}, with_objects} ->
            {ram_ets_row:decode_key(Key, Row, Options), ram_ets_row:decode(Key, Row, Options)}
    end.

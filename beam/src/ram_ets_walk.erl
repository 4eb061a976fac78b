%% @private
%% @doc `first' and `next' of `ram_ets'. A `set' can only be scanned from a cursor, so the caller's
%% process dictionary keeps the rest of the current chunk, until the walk reaches the end.
-module(ram_ets_walk).

-export([first/1, next/2, first_in/3]).

-include("ram.hrl").

-define(POSITION(Table), {?MODULE, Table}).

%% @doc For an `ordered_set'.
-spec first_in(ram_range:t() | done, pos_integer(), ram_options:t()) ->
    ram:key() | '$end_of_table'.
first_in(done, _, _) ->
    '$end_of_table';
first_in(Range, KeyPosition, Options) ->
    case ram_data:range(Range, 1, Options) of
        {[], Rest} ->
            first_in(Rest, KeyPosition, Options);
        {[{Encoded, Stored} | _], _} ->
            ram_value:key_of_object(ram_key:decode(Encoded), KeyPosition, Stored)
    end.

-spec first(ram_options:t()) -> ram:key() | '$end_of_table'.
first(Options) ->
    advance([], start, Options).

-spec next(binary(), ram_options:t()) -> ram:key() | '$end_of_table'.
next(Key, #options{table = Table} = Options) ->
    case get(?POSITION(Table)) of
        {Key, Keys, Cursor} -> advance(Keys, Cursor, Options);
        _ -> seek(Key, start, Options)
    end.

seek(Key, done, _) ->
    ram_error:badarg("no such key", ram_key:decode(Key));
seek(Key, Cursor, Options) ->
    {Keys, Next} = scan(Cursor, Options),
    case lists:dropwhile(fun(Each) -> Each =/= Key end, Keys) of
        [_ | Rest] -> advance(Rest, Next, Options);
        [] -> seek(Key, Next, Options)
    end.

advance([], done, #options{table = Table}) ->
    erase(?POSITION(Table)),
    '$end_of_table';
advance([], Cursor, Options) ->
    {Keys, Next} = scan(Cursor, Options),
    advance(Keys, Next, Options);
advance([Key | Rest], Cursor, #options{table = Table} = Options) ->
    case ram_data:read(Key, Options) of
        none ->
            advance(Rest, Cursor, Options);
        _ ->
            put(?POSITION(Table), {Key, Rest, Cursor}),
            ram_key:decode(Key)
    end.

scan(Cursor, Options) ->
    {Rows, Next} = ram_data:scan(Cursor, Options),
    {[Key || {Key, _} <- Rows], Next}.

%% @private
%% @doc `first' and `next' over a hash table that can only be scanned from a cursor. The caller's
%% process dictionary keeps the rest of the current chunk, until the walk reaches the end.
-module(ram_ets_walk).

-export([first/1, next/2]).

-include("ram.hrl").

-define(POSITION(Table), {?MODULE, Table}).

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

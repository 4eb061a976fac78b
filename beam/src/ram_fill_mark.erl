%% @private
%% @doc Lets a deletion cancel the store of a `get_or_store' that is computing the key's value.
%%
%% Deleting an absent key leaves no trace. So each fill writes a mark before it computes, and stores
%% its value only if the mark is unchanged. Every deletion also erases its key's mark. The fill's
%% claim cannot serve as the mark: if another node erased it, its VM would lose all names and locks.
%%
%% Keys can share a mark, by chance. That cancels a store needlessly, and never allows a stale one.
-module(ram_fill_mark).

-export([of_key/2, cancel_fills/1]).
-export_type([t/0]).

-type t() :: {Table :: binary(), Key :: binary()}.

%% More deletions in one commit cancel all fills of their tables, so that the commit hardly grows.
-define(DELETIONS_MAX, 1000).

-spec of_key(binary(), binary()) -> t().
of_key(Table, Key) ->
    {marks_of(Table), <<(hash(Key)):32>>}.

%% @doc Appends the operations that cancel the fills of all keys that `Operations' delete.
-spec cancel_fills([ram_nif:operation()]) -> [ram_nif:operation()].
cancel_fills(Operations) ->
    Keys = [{Table, Key} || {Kind, Table, Key} <- Operations, Kind =:= erase orelse Kind =:= take],
    Tables = [Table || {Kind, Table} <- Operations, Kind =:= clear orelse Kind =:= drop],
    case length(Keys) =< ?DELETIONS_MAX of
        true -> Operations ++ lists:map(fun erase_mark/1, Keys) ++ clear_marks(Tables);
        false -> Operations ++ clear_marks(Tables ++ [Table || {Table, _} <- Keys])
    end.

erase_mark({Table, Key}) ->
    {Marks, Mark} = of_key(Table, Key),
    {erase, Marks, Mark}.

clear_marks(Tables) ->
    [{clear, marks_of(Table)} || Table <- lists:usort(Tables)].

marks_of(Table) ->
    <<"ram.fills.", (integer_to_binary(hash(Table)))/binary>>.

%% It is the same on all releases of OTP.
hash(Bytes) ->
    erlang:phash2(Bytes, 1 bsl 32).

%% @private
%% @doc Copies whole tables of `ram_ets' from and to files, DETS and funs. A copy goes in chunks, so
%% it is not atomic.
%%
%% A file passes through a temporary table of `ets', which thus defines its format and errors.
-module(ram_ets_copy).

-export([tab2file/3, file2tab/2, init_table/2, from_dets/2, to_dets/2]).

-include("ram.hrl").

%% Of one commit.
-define(CHUNK_OBJECTS_MAX, 1000).
-define(CHUNK_BYTES_MAX, (1 bsl 20)).

-spec tab2file(ram_ets:table(), file:name(), list()) -> ok | {error, term()}.
tab2file(Table, File, FileOptions) ->
    case ram_ets_table:find(Table) of
        undefined ->
            {error, badtab};
        #options{keypos = At} = Options ->
            with_local(Table, ram_catalog:type(Options), At, fun(Local) ->
                true = fold(fun(Object, _) -> ets:insert(Local, Object) end, true, Options),
                ets:tab2file(Local, File, FileOptions)
            end)
    end.

%% The option `table' of `ets' is undocumented, and missing from its spec. Without it, a local table
%% of the same name would be in the way of a file that describes a named table.
-dialyzer([{nowarn_function, file2tab/2}, {no_unused, create_from/4}]).
-spec file2tab(file:name(), list()) -> {ok, ram_ets:table()} | {error, term()}.
file2tab(File, FileOptions) ->
    case ets:tabfile_info(File) of
        {ok, Info} ->
            #{name := Table, type := Type, keypos := At} = maps:from_list(Info),
            with_local(Table, Type, At, fun(Local) ->
                case ets:file2tab(File, [{table, Local} | FileOptions]) of
                    {ok, _} -> create_from(Local, Table, Type, At);
                    Error -> Error
                end
            end);
        Error ->
            Error
    end.

create_from(Local, Table, Type, At) ->
    case ram_ets_table:create(Table, Type, At) of
        true ->
            try insert_all(Table, fun(Add, Chunk) -> ets:foldl(Add, Chunk, Local) end) of
                true -> {ok, Table}
            catch
                error:Reason:Stack ->
                    %% A partial table would pass for the file's, and block the next try.
                    _ = try ram_ets:delete(Table) catch error:_ -> false end,
                    erlang:raise(error, Reason, Stack)
            end;
        false ->
            {error, cannot_create_table}
    end.

%% `ets:file2tab/2' deletes the table if it fails.
with_local(Name, Type, At, Fun) ->
    Local = ets:new(Name, [Type, {keypos, At}, public]),
    try Fun(Local) after ets:info(Local, type) =:= undefined orelse ets:delete(Local) end.

-spec init_table(ram_ets:table(), ram_ets:input_fun()) -> true.
init_table(Table, Input) ->
    true = ram_ets:delete_all_objects(Table),
    read_input(Table, Input(read)).

read_input(_, end_of_input) ->
    true;
read_input(Table, {Objects, Input}) when is_list(Objects), is_function(Input) ->
    try
        insert_all(Table, fun(Add, Chunk) -> lists:foldl(Add, Chunk, Objects) end)
    catch
        error:Reason:Stack ->
            _ = try Input(close) catch _:_ -> ok end,
            erlang:raise(error, Reason, Stack)
    end,
    read_input(Table, Input(read));
read_input(_, Other) ->
    exit(Other).

-spec from_dets(ram_ets:table(), dets:tab_name()) -> true.
from_dets(Table, Dets) ->
    _ = ram_ets_table:open(Table),
    insert_all(Table, fun(Add, Chunk) -> unless_error(dets:foldl(Add, Chunk, Dets)) end).

-spec to_dets(ram_ets:table(), dets:tab_name()) -> dets:tab_name().
to_dets(Table, Dets) ->
    Options = ram_ets_table:open(Table),
    ok = unless_error(dets:delete_all_objects(Dets)),
    in_chunks(fun(Objects) -> ok = unless_error(dets:insert(Dets, Objects)) end,
              fun(Add, Chunk) -> fold(Add, Chunk, Options) end),
    Dets.

fold(Fun, Acc, Options) ->
    ram_ets_select:fold(Fun, Acc, ram_ets_select:new([{'_', [], ['$_']}], forward, Options)).

unless_error({error, Reason}) -> error(Reason);
unless_error(Result) -> Result.

insert_all(Table, Fold) ->
    in_chunks(fun(Objects) -> ram_ets:insert(Table, Objects) end, Fold),
    true.

%% Passes the objects that `Fold' visits to `Write'.
in_chunks(Write, Fold) ->
    Add = fun(Object, {Objects, Count, Bytes}) ->
        ok = ram_value:check_size(Object),
        Size = erlang:external_size(Object),
        case Count < ?CHUNK_OBJECTS_MAX andalso Bytes + Size =< ?CHUNK_BYTES_MAX of
            true -> {[Object | Objects], Count + 1, Bytes + Size};
            false when Count =:= 0 -> {[Object], 1, Size};
            false -> _ = Write(lists:reverse(Objects)), {[Object], 1, Size}
        end
    end,
    {Last, _, _} = Fold(Add, {[], 0, 0}),
    _ = Last =:= [] orelse Write(lists:reverse(Last)),
    ok.

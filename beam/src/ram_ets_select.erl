%% @private
%% @doc Runs a match specification over a table, one chunk of rows at a time.
%%
%% A continuation keeps only its place, so each page is read when it is asked for.
-module(ram_ets_select).

-export([new/3, only_true/1, fold/3, all/1, page/2, next_page/1, edit/2]).
-export_type([query/0, continuation/0]).

-include("ram.hrl").

%% The VM may copy an object of this size, as the result of a match, in one step.
-define(COPY_BYTES_MAX, 8192).
%% Deriving a filter costs more than it can save on so few rows.
-define(UNFILTERED_KEYS_MAX, 4).
-define(EVERY_OBJECT, [{'_', [], ['$_']}]).

-record(query, {
    spec :: ets:match_spec(),
    compiled :: ets:comp_match_spec() | undefined,
    options :: ram_options:t(),
    %% What is left to read: the keys that the specification binds, or a range.
    source :: {keys, [binary(), ...]} | ram_range:t() | done,
    %% With `none', the NIF neither filters nor decodes the rows.
    filter = none :: ram_ets_filter:t() | none,
    %% The results that the caller uses.
    wanted = all :: all | true,
    added = all :: ram_transaction:added(),
    %% Of the table that a continuation belongs to. Unknown in a transaction, which may create it.
    created = unknown :: ram_nif:revision() | unknown
}).

%% The row of a bag within which a page has ended, and its objects that are still to come. The row
%% may be large, so it is read again only if its version has changed.
-type begun() :: {Key :: binary(), ram_data:version() | unknown, Row :: binary(), [tuple(), ...]}
               | none.
-type page() :: {[term()], continuation() | '$end_of_table'} | '$end_of_table'.

-opaque query() :: #query{}.
-opaque continuation() :: {#query{}, begun(), Limit :: pos_integer()}.

%% @doc Only an `ordered_set' has a direction.
-spec new(ets:match_spec(), ram_range:direction(), ram_options:t()) -> query().
new([], _, Options) ->
    #query{spec = [], options = Options, source = done};
new(Spec, Direction, #options{keypos = At} = Options) ->
    try ets:match_spec_compile(Spec) of
        Compiled ->
            #query{spec = Spec, compiled = Compiled, options = Options, added = added(Options),
                   source = source([key_of(Head, At) || {Head, _, _} <- Spec], Direction, Options)}
    catch
        error:badarg -> ram_error:badarg("not a match specification", Spec)
    end.

%% @doc Allows the query to leave out results other than `true'.
-spec only_true(query()) -> query().
only_true(Query) ->
    Query#query{wanted = true}.

%% For a query that `Run' takes to its end. The index has passed the read barrier.
narrow(#query{spec = [{Head, _, _}], source = Range, options = Options} = Query, Run)
  when is_tuple(Head), element(1, Range) =/= keys ->
    #options{bag = Bag} = Options,
    Read = fun(scan) ->
                  Run(with_filter(Query));
              (Keys) ->
                  IsFew = length(Keys) =< ?UNFILTERED_KEYS_MAX andalso Bag =:= false,
                  Run(with_filter(Query#query{source = ram_range:among(Keys, Range),
                                              filter = if IsFew -> {}; true -> none end,
                                              options = Options#options{reads = now}}))
           end,
    ram_ets_index:with_keys(Head, Range, Options, Read);
narrow(Query, Run) ->
    Run(with_filter(Query)).

%% Only a range of a `set' or an `ordered_set' can have a filter.
with_filter(#query{source = Source} = Query) when Source =:= done; element(1, Source) =:= keys ->
    Query;
with_filter(#query{spec = Spec, filter = none, options = #options{bag = false}} = Query) ->
    Query#query{filter = case Query#query.wanted of
                             all -> ram_ets_filter:new(Spec);
                             true -> ram_ets_filter:of_true(Spec)
                         end};
with_filter(Query) ->
    Query.

%% Unless the table is ordered, the caller cannot tell whether a key that it adds lies ahead. So in
%% a transaction the traversal meets none of them.
added(#options{table = Table, ordered = Ordered}) ->
    case not Ordered andalso ram_transaction:is_running() of
        true -> ram_transaction:own_writes(Table);
        false -> all
    end.

key_of(Head, KeyPosition) when tuple_size(Head) >= KeyPosition -> element(KeyPosition, Head);
key_of(_, _) -> '_'.

source(Patterns, Direction, #options{ordered = Ordered} = Options) ->
    case {lists:all(fun ram_key:is_bound/1, Patterns), Ordered, Direction} of
        {true, true, backward} -> keys(lists:reverse(encoded(Patterns, Options)));
        {true, _, _} -> keys(encoded(Patterns, Options));
        {false, true, _} -> ram_range:of_patterns(Patterns, Direction);
        {false, false, _} -> ram_range:hashed()
    end.

encoded(Keys, Options) ->
    lists:usort([ram_ets_row:try_key(Key, Options) || Key <- Keys]) -- [bad_key].

keys([]) -> done;
keys(Keys) -> {keys, Keys}.

-spec fold(fun((term(), Acc) -> Acc), Acc, query()) -> Acc.
fold(Fun, Acc, Query) ->
    narrow(Query, fun(Narrowed) -> fold_chunks(Fun, Acc, Narrowed) end).

fold_chunks(_, Acc, #query{source = done}) ->
    Acc;
fold_chunks(Fun, Acc, Query) ->
    {Rows, Rest} = next_rows(?CHUNK_ROWS_MAX, objects, Query),
    fold_chunks(Fun, fold_rows(Fun, Acc, Rows, Query), Rest).

%% @doc Returns all matches. They wait in a tuple for each chunk, because a long list is slow to
%% reverse: each cell is a cache miss that leads to the next.
-spec all(query()) -> [term()].
all(Query) ->
    narrow(Query, fun(Narrowed) -> gather(Narrowed, []) end).

gather(#query{source = done}, Chunks) ->
    lists:foldl(fun(Chunk, Later) -> prepend(Chunk, tuple_size(Chunk), Later) end, [], Chunks);
gather(Query, Chunks) ->
    {Rows, Rest} = next_rows(?CHUNK_ROWS_MAX, objects, Query),
    gather(Rest, [matches_of_chunk(Rows, Query) | Chunks]).

matches_of_chunk([{Objects}], #query{spec = ?EVERY_OBJECT}) ->
    Objects;
matches_of_chunk(Rows, Query) ->
    Reversed = fold_rows(fun(Match, Matches) -> [Match | Matches] end, [], Rows, Query),
    list_to_tuple(lists:reverse(Reversed)).

prepend(_, 0, List) -> List;
prepend(Chunk, N, List) -> prepend(Chunk, N - 1, [element(N, Chunk) | List]).

%% Object by object, so that the process yields: decoding counts as work, and matching hardly.
fold_rows(_, Acc, [], _) ->
    Acc;
fold_rows(Fun, Acc, [{Objects} | Rows], #query{spec = ?EVERY_OBJECT} = Query) ->
    fold_rows(Fun, lists:foldl(Fun, Acc, tuple_to_list(Objects)), Rows, Query);
fold_rows(Fun, Acc, [{Objects} | Rows], #query{compiled = Compiled} = Query) ->
    FoldMatches = fun(Object, In) ->
                      lists:foldl(Fun, In, ets:match_spec_run([Object], Compiled))
                  end,
    fold_rows(Fun, lists:foldl(FoldMatches, Acc, tuple_to_list(Objects)), Rows, Query);
fold_rows(Fun, Acc, [Row | Rows], Query) ->
    fold_rows(Fun, lists:foldl(Fun, Acc, matches(Row, Query)), Rows, Query).

matches({_, Stored} = Row, Query) ->
    [Match || Object <- objects(Row, Query), Match <- match(Object, Stored, Query)].

%% Pages

-spec page(query(), pos_integer()) -> page().
page(#query{options = Options} = Query, Limit) ->
    Created =
        case ram_transaction:is_running() of
            true -> unknown;
            false -> ram_catalog:created(Options)
        end,
    continue(Query#query{created = Created}, none, Limit).

-spec next_page(continuation()) -> page().
next_page({#query{options = Options} = Query, Begun, Limit})
  when Begun =:= none; tuple_size(Begun) =:= 4 ->
    continue(Query#query{options = ram_data:catch_up(Options)}, Begun, Limit);
next_page(Other) ->
    ram_error:badarg("not a continuation", Other).

continue(Query, none, Limit) ->
    read_page(Query, Limit, {[], Limit, Limit});
continue(#query{options = Options} = Query, {Key, OldVersion, Old, Objects}, Limit) ->
    {Version, New} = read_step(Query, fun(With) ->
        case ram_data:version(Key, With) of
            absent -> {absent, none};  % a read could find a new row, and this version can recur
            OldVersion -> {OldVersion, Old};
            Later -> {Later, ram_data:read(Key, With)}
        end
    end),
    Left =
        case New of
            _ when Version =:= OldVersion -> Objects;
            <<Old:(byte_size(Old))/binary, _/binary>> -> Objects;
            _ -> Objects -- (Objects -- ram_ets_row:decode(Key, New, Options))
        end,
    case take(Left, New, Query, {[], Limit, Limit}) of
        {full, Page, Later} -> end_page(Page, Query, begun(Key, Version, New, Later));
        Page -> read_page(Query, Limit, Page)
    end.

%% A page is `{MatchesReversed, Missing, Limit}'. Chunks grow while too few rows match. Only then is
%% a filter worth deriving. Between pages, a transaction may make a row match that it rules out.
read_page(#query{source = done} = Query, _, Page) ->
    end_page(Page, Query, none);
read_page(Query, ChunkRows, Page) ->
    Safe = case has_own_writes(Query) of true -> Query#query{filter = none}; false -> Query end,
    {Rows, Rest} = next_rows(min(ChunkRows, ?CHUNK_ROWS_MAX), rows, Safe),
    case take_rows(Rows, Query, Page) of
        {ended, Result} -> Result;
        Longer -> read_page(with_filter(Rest), min(4 * ChunkRows, ?CHUNK_ROWS_MAX), Longer)
    end.

take_rows([], _, Page) ->
    Page;
take_rows([{Key, Stored} = Row | Rows], #query{source = Source} = Query, Page) ->
    case take(objects(Row, Query), Stored, Query, Page) of
        {full, Full, Later} ->
            Rest = Query#query{source = beyond(Key, Source)},
            {ended, end_page(Full, Rest, begun(Key, unknown, Stored, Later))};
        Longer ->
            take_rows(Rows, Query, Longer)
    end.

take(Objects, _, _, {_, 0, _} = Page) ->
    {full, Page, Objects};
take([], _, _, Page) ->
    Page;
take([Object | Objects], Stored, Query, {Matches, Missing, Limit}) ->
    New = match(Object, Stored, Query),
    take(Objects, Stored, Query, {New ++ Matches, Missing - length(New), Limit}).

begun(_, _, _, []) -> none;
begun(Key, Version, Stored, Objects) -> {Key, Version, Stored, Objects}.

beyond(Key, {keys, Keys}) -> keys(tl(lists:dropwhile(fun(Each) -> Each =/= Key end, Keys)));
beyond(Key, Range) -> ram_range:beyond(Key, Range).

end_page({[], _, _}, _, _) -> '$end_of_table';
end_page({Matches, _, _}, #query{source = done}, none) -> {lists:reverse(Matches), '$end_of_table'};
end_page({Matches, _, Limit}, #query{options = Options} = Query, Begun) ->
    Later = Options#options{barrier = none, timeout = ?DEFAULT_TIMEOUT_MS},
    {lists:reverse(Matches), {Query#query{options = Later}, Begun, Limit}}.

%% Edits

%% @doc `Edit' says what the result of a match does to its object. The rows of each chunk that would
%% change are read again and edited in a transaction of their own. Returns the number of objects.
-spec edit(fun((term()) -> keep | delete | {replace, tuple()}), query()) -> non_neg_integer().
edit(Edit, #query{spec = Spec, source = {keys, [Key]},
                  options = #options{bag = Bag} = Options} = Query) when Bag =/= false ->
    case Edit(true) =:= delete andalso ram_ets_bag:select_delete(Key, Spec, Options) of
        false -> edit(Edit, Query, 0);
        Count -> Count
    end;
edit(Edit, Query) ->
    narrow(Query, fun(Narrowed) -> edit(Edit, Narrowed, 0) end).

edit(_, #query{source = done}, Count) ->
    Count;
edit(Edit, #query{options = Options} = Query, Count) ->
    {Rows, Rest} = next_rows(?CHUNK_ROWS_MAX, rows, Query),
    Keys = [Key || {Key, _, _} <- edit_rows(Edit, Rows, Query)],
    Commit = fun() ->
        ok = ram_catalog:confirm(Options),
        Edited = edit_rows(Edit, read_rows(Keys, Options), Query),
        Operations = [store(Key, New, Options) || {Key, _, New} <- Edited],
        {ok, _, _} = ram_data:commit(Operations, Options),
        lists:sum([Changed || {_, Changed, _} <- Edited])
    end,
    case Keys of
        [] -> edit(Edit, Rest, Count);
        _ ->
            Deadline = ram_deadline:in(?DEFAULT_TIMEOUT_MS),
            edit(Edit, Rest, Count + ram_transaction:run(Commit, Options#options.barrier, Deadline))
    end.

%% For each row that changes: its key, the number of objects that were edited, and its new objects.
edit_rows(Edit, Rows, Query) ->
    [{Key, Changed, New} || {Key, _} = Row <- Rows, {Changed, New} <- [edit_row(Edit, Row, Query)],
                            Changed > 0].

edit_row(Edit, {_, Stored} = Row, Query) ->
    Step = fun(Object, {Changed, New}) ->
        case lists:map(Edit, match(Object, Stored, Query)) of
            [delete] -> {Changed + 1, New};
            [{replace, Other}] -> {Changed + 1, [Other | New]};
            _ -> {Changed, [Object | New]}
        end
    end,
    lists:foldr(Step, {0, []}, objects(Row, Query)).

store(Key, [], #options{table = Table}) ->
    {erase, Table, Key};
store(Key, Objects, #options{table = Table} = Options) ->
    {put_keeping_ttl, Table, Key, ram_ets_row:encode(Key, Objects, Options)}.

%% Rows

%% With `objects', some rows may come decoded: see ram_nif:row().
next_rows(Limit, Form, Query) ->
    {Rows, Rest} = read_step(Query, fun(With) -> read_chunk(Limit, Form, Query, With) end),
    {Rows, Query#query{source = Rest}}.

read_chunk(Limit, _, #query{source = {keys, Keys}}, Options) ->
    Now = lists:sublist(Keys, Limit),
    {read_rows(Now, Options), keys(lists:nthtail(length(Now), Keys))};
read_chunk(Limit, Form, #query{source = Range, added = Added} = Query, Options) ->
    ram_data:range(Range, selection(Limit, Form, Query), Added, Options).

%% A transaction merges its own writes into the rows, for which it needs their keys.
selection(Limit, _, #query{filter = none}) ->
    Limit;
selection(Limit, Form, #query{filter = Filter} = Query) ->
    {Limit, case has_own_writes(Query) of true -> rows; false -> Form end, Filter}.

has_own_writes(#query{added = Added, options = #options{table = Table}}) ->
    ram_transaction:is_running() andalso
        (ram_transaction:own_writes(Table) =/= #{} orelse Added =/= all andalso Added =/= #{}).

%% As in `ets', a continuation ends with its table.
read_step(#query{options = Options, created = Created}, Read) ->
    Result = ram_catalog:traverse(Options, Read),
    Created =:= unknown orelse Created =:= ram_catalog:created(Options) orelse
        ram_error:badarg("the table was deleted and created again", Options#options.table),
    Result.

read_rows(Keys, Options) ->
    [{Key, Value} || Key <- Keys, Value <- [ram_data:read(Key, Options)], Value =/= none].

objects({Key, Stored}, #query{options = Options}) ->
    ram_ets_row:decode(Key, Stored, Options).

%% A pair is stored without its key, and the large row of a bag may consist of small objects.
match(Object, Stored, #query{spec = Spec, compiled = Compiled, options = Options}) ->
    IsSmall =
        case byte_size(Stored) =< ?COPY_BYTES_MAX of
            true -> tuple_size(Object) =/= 2 orelse ram_cost:is_small_key(element(1, Object));
            false -> Options#options.bag =/= false andalso ram_cost:is_small(Object)
        end,
    case IsSmall of
        true -> ets:match_spec_run([Object], Compiled);
        false -> ram_ets_match:run(Object, Spec)
    end.

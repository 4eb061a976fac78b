%% The fast paths of ram_ets' lookups and traversals give the answers of the general path, which
%% has no filter, and decodes in Erlang.
-module(ram_ets_reads_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [pick/1]).

%% More than one call of the NIF returns and rules out together.
-define(ROWS, 3000).

all() ->
    [random_reads_agree_with_ets, random_reads_of_foreign_rows_agree,
     a_match_follows_any_number_of_other_rows, the_filter_rules_out_rows,
     a_key_may_hide_a_float, a_truncated_key_is_a_binary, usual_lookups_take_one_call,
     small_bags_agree_with_ets, damaged_rows_are_looked_up_alike,
     tables_with_unusual_names_are_read, slow_map_keys_are_not_decoded_in_the_nif,
     lookups_agree_under_lru, lookups_count_as_uses, no_lookup_misses_while_its_table_is_replaced,
     no_lookup_misses_without_a_lease, no_scan_returns_the_row_of_a_bag,
     a_scan_raises_only_for_another_type, no_lookup_finds_an_expired_row,
     no_transaction_finds_an_expired_key, no_transaction_finds_an_expired_key_without_a_lease,
     real_traversals_use_the_filter, a_page_sees_what_its_transaction_has_made_match].

init_per_testcase(Case, Config) when Case =:= usual_lookups_take_one_call;
                                     Case =:= lookups_agree_under_lru;
                                     Case =:= lookups_count_as_uses ->
    ram_test:if_leases(fun() -> start(Case, Config) end);
init_per_testcase(Case, Config) ->
    start(Case, Config).

start(Case, Config) ->
    ram_test:seed(),
    _ = application:load(ram),
    ok = application:set_env([{ram, settings(Case)}]),
    ok = ram:start(),
    Config.

end_per_testcase(Case, _) ->
    ram:stop(),
    [application:unset_env(ram, Name) || {Name, _} <- settings(Case)].

settings(lookups_agree_under_lru) -> [{when_full, allkeys_lru}];
settings(lookups_count_as_uses) -> [{when_full, allkeys_lru}, {max_memory, 1 bsl 20}];
settings(no_lookup_misses_without_a_lease) -> [{leases, false}];
settings(no_transaction_finds_an_expired_key_without_a_lease) -> [{leases, false}];
settings(no_scan_returns_the_row_of_a_bag) -> [{leases, false}];  % for a long wait in each scan
settings(_) -> [].

%% $RAM_LONG asks for many more.
times(Count, Fun) ->
    Factor = case os:getenv("RAM_LONG") of false -> 1; _ -> 20 end,
    lists:foreach(fun(_) -> Fun() end, lists:seq(1, Factor * Count)).

%% Calls `Test' with the type of each table, and its share of the reads. The tables of ets and
%% ram_ets are both named `model'. Small tables allow many reads, and large ones have many chunks.
with_tables(Sizes, Test) ->
    [begin
         Objects = [ram_test_rows:object(At) || _ <- lists:seq(1, Rows)],
         [model = Module:new(model, [named_table, Type, {keypos, At}]) || Module <- [ets, ram_ets]],
         [true = ets:insert(model, Object) || Object <- Objects],
         true = ram_ets:insert(model, Objects),
         Test(Type, 1 + Reads * Percent div 100),
         [true = Module:delete(model) || Module <- [ets, ram_ets]]
     end || {Rows, Reads} <- Sizes,
            {Type, At, Percent} <- [{set, 1, 35}, {ordered_set, 1, 35}, {set, 2, 13},
                                    {ordered_set, 2, 13}, {bag, 1, 2}, {duplicate_bag, 2, 2}]].

sizes() ->
    [{?ROWS, 30} | lists:duplicate(8, {60, 600})].

random_reads_agree_with_ets(_) ->
    with_tables(sizes(), fun(Type, Reads) ->
        Object = picker(ets:tab2list(model)),
        AsEts = fun(Call) ->
            expect(ram_test_ets:run(ets, Type, Call), ram_test_ets:run(ram_ets, Type, Call), Call)
        end,
        Check = fun(Call) -> AsEts(Call), agrees(Call) end,
        lists:foreach(Check, [{tab2list, []}, {foldr, []}]),
        times(Reads, fun() -> Check(traversal(Object)), Check(lookup(Object)) end),
        Spec = [{Head, Guards, [true]} || {Head, Guards, _} <- ram_test_rows:spec(Object)],
        lists:foreach(AsEts, [{select_delete, [Spec]}, {tab2list, []}])
    end).

%% A raw table takes any bytes, as from a Redis client.
random_reads_of_foreign_rows_agree(_) ->
    with_tables(sizes(), fun(Type, Reads) ->
        Foreign = [ram_test_rows:foreign_row(Row) || Row <- raw_rows(), rand:uniform(4) > 1],
        ram:transaction(fun() -> [ok = put_raw(Key, Value) || {Key, Value} <- Foreign] end),
        Objects = [by_the_vm(Row) || {Key, _} = Row <- raw_rows(),
                                     Type =/= ordered_set orelse is_ordered_key(Key)],
        lists:member(Type, [bag, duplicate_bag]) orelse
            expect(counted(Objects), counted(ram_ets:tab2list(model)), tab2list),
        Object = picker([Each || Each <- Objects, tuple_size(Each) >= ets:info(model, keypos)]),
        times(Reads, fun() -> agrees(traversal(Object)), agrees(lookup(Object)) end)
    end).

lookups_agree_under_lru(_) ->
    with_tables([{300, 1000}], fun(_, Reads) ->
        Object = picker(ets:tab2list(model)),
        times(Reads, fun() -> agrees(lookup(Object)) end)
    end),
    usual_lookups_take_one_call([]).

lookups_count_as_uses(_) ->
    Keys = [lookup, member, unused],
    true = ram_ets:insert(ram_ets:new(model, [named_table]), [{Key, 1} || Key <- Keys]),
    [begin
         ram_test:eventually(fun() ->
             not lists:member(wait, [ram_nif:Read(model, Read) || Read <- [lookup, member]])
         end),
         ok = ram:put(N, <<0:100000/unit:8>>)
     end || N <- lists:seq(1, 25)],
    ram_test:eventually(fun() -> map_get(evicted_keys, ram:status()) >= 15 end),
    expect([lookup, member], [Key || Key <- Keys, ram_ets:member(model, Key)], survivors).

%% The types encode the key or its row differently. A write during a lookup makes the NIF read in
%% steps.
no_lookup_misses_while_its_table_is_replaced(_) ->
    Key = lists:seq(1, 200),  % slow to encode, which is between the reads of definition and row
    Member = fun() -> expect(true, ram_ets:member(model, Key), member) end,
    Get = fun() -> expect(1, ram:get(Key, none, #{table => model}), get) end,
    Ttl = fun() -> expect({ok, infinity}, ram:ttl(Key, #{table => model}), ttl) end,
    Match = fun() -> expect([{Key, 1}], ram_ets:match_object(model, {Key, '_'}), match) end,
    Next = fun() -> expect('$end_of_table', ram_ets:next(model, Key), next) end,
    while_replaced(Key, [set, ordered_set], [Member, Get, Ttl, or_badarg(Match), or_badarg(Next)]),
    while_replaced(Key, [undefined, ordered_set], [or_badarg(Member), Get, Ttl]),
    while_replaced(Key, [set, bag], [Member, or_badarg(Get), Ttl]).

no_lookup_misses_without_a_lease(Config) ->
    no_lookup_misses_while_its_table_is_replaced(Config).

no_scan_returns_the_row_of_a_bag(_) ->
    [begin
         Answered = counters:new(1, []),
         Scan = fun() ->
             expect({[{key, 1}], done}, ram:scan(start, #{table => model}), scan),
             counters:add(Answered, 1, 1)
         end,
         while_replaced(key, [Type, bag], [or_badarg(Scan)]),
         ?assert(counters:get(Answered, 1) > 0)
     end || Type <- [set, undefined]].

%% Between two steps of a scan, the table is replaced by one with the same keys.
a_scan_raises_only_for_another_type(_) ->
    Keys = lists:seq(1, ?ROWS),
    Tables = [undefined, [set], [set, {keypos, 2}], [ordered_set]],
    Replace = fun(Options) ->
        ram:transaction(fun() ->
            ram_ets:info(model, type) =:= undefined orelse ram_ets:delete(model),
            ok = ram:clear(#{table => model}),
            Options =:= undefined orelse ram_ets:new(model, [named_table | Options]),
            [ok = ram:put(Key, {Key, Key}, #{table => model}) || Key <- Keys]
        end)
    end,
    [begin
         Replace(Old),
         {First, Cursor} = ram:scan(start, #{table => model}),
         Replace(New),
         case Old =:= New orelse [Old, New] -- [undefined, [set]] =:= [] of
             true -> expect(Keys, scanned_keys({First, Cursor}), {Old, New});
             false -> ?assertError(badarg, scanned_keys({First, Cursor}), {Old, New})
         end
     end || Old <- Tables, New <- Tables],
    {_, Unfinished} = ram:scan(start, #{table => model}),
    true = ram_ets:delete(model),
    expect({[], done}, ram:scan(Unfinished, #{table => model}), deleted).

scanned_keys({Rows, done}) ->
    lists:sort([Key || {Key, _} <- Rows]);
scanned_keys({Rows, Cursor}) ->
    {More, Next} = ram:scan(Cursor, #{table => model}),
    scanned_keys({More ++ Rows, Next}).

%% Repeats each check while transactions give the table these types in turn. It always has `Key'.
while_replaced(Key, Types, Checks) ->
    replace_table(Key, hd(Types)),
    Repeat = fun Repeat(Check) -> Check(), receive stop -> ok after 0 -> Repeat(Check) end end,
    Readers = [spawn_monitor(fun() -> Repeat(Check) end) || Check <- Checks],
    times(300, fun() -> [replace_table(Key, Type) || Type <- Types] end),
    [Reader ! stop || {Reader, _} <- Readers],
    [receive {'DOWN', Monitor, _, _, Reason} -> ?assertEqual(normal, Reason, Types) end
     || {_, Monitor} <- Readers].

replace_table(Key, Type) ->
    ram:transaction(fun() ->
        ram_ets:info(model, type) =:= undefined orelse ram_ets:delete(model),
        ok = ram:clear(#{table => model}),
        case Type of
            undefined -> ok = ram:put(Key, 1, #{table => model});
            _ -> true = ram_ets:insert(ram_ets:new(model, [named_table, Type]), {Key, 1})
        end
    end).

%% For a call that raises if the table is deleted, or has a type that it does not work on.
or_badarg(Check) ->
    fun() -> try Check() catch error:badarg -> ok end end.

%% An expired row is stored until its removal commits, some milliseconds later. A read can hasten
%% that, so each read gets a new row, and comes right after its TTL.
no_lookup_finds_an_expired_row(_) ->
    Ttl = 20,
    [begin
         model = ram_ets:new(model, [named_table, Type]),
         [begin
              true = ram_ets:insert(model, Object),
              expect([Object], ram_ets:lookup(model, key), {Type, without_ttl}),
              [{Stored, _}] = raw_rows(),
              true = ram:expire(key, Ttl, #{table => model}),
              timer:sleep(Ttl + 1),  % so that await_deadline/1, which polls slowly, rarely waits
              await_deadline(Stored),
              Got = try apply(ram_ets, Read, [model, key | More]) catch error:badarg -> badarg end,
              expect(Absent, Got, {Type, Read, Object})
          end || Object <- [{key, 1}, {key, 1, 2}],
                 {Read, More, Absent} <- [{lookup, [], []}, {member, [], false},
                                          {lookup_element, [2], badarg}]],
         true = ram_ets:delete(model)
     end || Type <- [set, ordered_set, bag, duplicate_bag]].

%% The node's estimate of cluster time can be some milliseconds behind, so a sleep is not enough.
await_deadline(StoredKey) ->
    ram_test:eventually(fun() ->
        ram_nif:expires_before(<<"model">>, StoredKey, ram_nif:cluster_time())
            orelse ram:fetch(StoredKey, #{table => {raw, model}, reads => stale}) =:= error
    end).

%% The first read of a run starts the removal of its own key, so the run reads two. Many other keys
%% expire just before, which delays the leader's own removal.
no_transaction_finds_an_expired_key(_) ->
    In = #{table => ram_ets:new(model, [named_table])},
    Reads = [{none, fun(Key) -> ram:get(Key, none, In) end},
             {error, fun(Key) -> ram:ttl(Key, In) end},
             {true, fun(Key) -> ram:put_new(Key, 2, In) end},
             {false, fun(Key) -> ram:expire(Key, infinity, In) end},
             {[], fun(Key) -> ram_ets:lookup(model, Key) end},
             {[], fun(Key) -> ram_ets:match(model, {Key, '$1'}) end},
             {false, fun(Key) -> ram_ets:member(model, Key) end}],
    Cases = lists:enumerate(Reads),
    Backlog = [{put, <<"backlog">>, <<N:32>>, <<>>, 100} || N <- lists:seq(1, 30000)],
    Puts = [{put, <<"model">>, ram_key:encode({Key, N}), <<"1">>, 102}
            || {N, _} <- Cases, Key <- [a, b]],
    %% Returns whether a key was still stored.
    Check = fun(How, {N, {Absent, Read}}) ->
        IsStored = ram:fetch({b, N}, In#{reads => stale}) =/= error,
        Run = fun() -> lists:map(Read, [{a, N}, {b, N}]) end,
        expect([Absent, Absent], transact(How, Run), {How, Read}),
        IsStored
    end,
    Round = fun Round(How, Some, Tries) ->
        {ok, _, _} = ram_node:commit(Backlog ++ Puts, ram_deadline:in(30000)),
        await_deadline(ram_key:encode({b, 1})),
        lists:member(true, [Check(How, Case) || Case <- Some]) orelse
            Tries > 1 andalso Round(How, Some, Tries - 1)
    end,
    [?assert(Round(How, Cases, 20), How) || How <- [returning, raising, in_a_reservation]],
    ?assert(Round(past_its_timeout, [hd(Cases)], 20)).

transact(past_its_timeout, Fun) ->
    Slow = fun() -> Result = Fun(), [timer:sleep(2000) || lists:member(1, Result)], Result end,
    ram:transaction(Slow, #{timeout => 2000});  % tidy: timing: a fun that only reads may outlast it
transact(returning, Fun) ->
    ram:transaction(Fun);
transact(raising, Fun) ->
    catch ram:transaction(fun() -> throw(Fun()) end);
transact(in_a_reservation, Fun) ->
    Runs = counters:new(1, []),
    Conflict = fun() ->
        ram:get(busy),
        ram_test:parallel([fun() -> ram:incr(busy, 1) end]),
        ram:get(busy)
    end,
    ram:transaction(fun() ->
        counters:add(Runs, 1, 1),
        [Conflict() || counters:get(Runs, 1) =< 2],
        Fun()
    end).

no_transaction_finds_an_expired_key_without_a_lease(Config) ->
    no_transaction_finds_an_expired_key(Config).

%% Counts the rows that are matched in Erlang, also for the same call without a filter.
real_traversals_use_the_filter(_) ->
    true = ram_ets:insert(ram_ets:new(model, [named_table]),
                          [{N, x, N} || N <- lists:seq(1, 3 * ?ROWS)]),
    Seventh = [{{'_', '_', 7}, [], ['$_']}],
    Old = [{{'_', '_', '$1'}, [], [{'<', '$1', 0}]}],
    OldOrFalse = [{{'_', '_', '$1'}, [{'<', '$1', 0}], [true]}, {'_', [], [false]}],
    Select = fun(Spec) -> [{7, x, 7}] = ram_ets:select(model, Spec) end,
    Rows = fun(Call, Spec) ->
        ram_test:count_calls({ets, match_spec_run, 2}, fun() -> Call(Spec) end)
    end,
    [?assertMatch({Few, All} when 10 * Few < All,
                  {Rows(Call, Spec), Rows(Call, unfiltered(Spec))}, {Call, Spec})
     || {Spec, Call} <-
        [{Seventh, fun(Spec) -> ram:transaction(fun() -> Select(Spec) end) end},
         {Seventh, fun(Spec) ->
                       ram:transaction(fun() -> ram_ets:delete(model, 8), Select(Spec) end)
                   end}] ++
        [{Spec, fun(Each) -> 0 = ram_ets:Function(model, Each) end}
         || Spec <- [Old, OldOrFalse], Function <- [select_delete, select_count]]].

a_page_sees_what_its_transaction_has_made_match(_) ->
    Keys = lists:seq(1, ?ROWS),
    true = ram_ets:insert(ram_ets:new(model, [named_table]), [{N, N rem 100} || N <- Keys]),
    Rest = fun(Spec) ->
        Run = fun() ->
            {_, Continuation} = ram_ets:select(model, Spec, 5),
            true = ram_ets:insert(model, [{N, 0} || N <- Keys]),
            throw(element(1, ram_ets:select(Continuation)))
        end,
        catch ram:transaction(Run)
    end,
    Spec = [{{'$1', 0}, [], ['$1']}],
    expect(Rest(unfiltered(Spec)), Rest(Spec), Spec).

%% A filter has at most 16 clauses.
unfiltered(Spec) ->
    lists:append(lists:duplicate(17, Spec)).

picker(Objects) ->
    Tuple = list_to_tuple(Objects),
    fun() -> element(rand:uniform(tuple_size(Tuple)), Tuple) end.

traversal(Object) ->
    Spec = ram_test_rows:spec(Object),
    InBody = [{Head, [], [lists:last([pick([true, false]) | Guards])]}
              || {Head, Guards, _} <- Spec],
    pick([{select, [Spec]}, {select, [Spec]}, {select_reverse, [Spec]}, {select_count, [InBody]},
          {pages, [pick([select, select_reverse]), [], Spec, pick([3, 40, 700])]}]).

lookup(Object) ->
    At = ets:info(model, keypos),
    Key =
        case element(At, pick([Object(), Object(), ram_test_rows:object(At)])) of
            N when is_integer(N), abs(N) < 1 bsl 53 -> pick([N, float(N)]);
            {First, N} when is_integer(N), abs(N) < 1 bsl 53 -> {First, pick([N, float(N)])};
            Other -> Other
        end,
    pick([{lookup, [Key]}, {lookup, [Key]}, {member, [Key]},
          {lookup_element, [Key, rand:uniform(3)]}]).

%% The order of the results counts too, whatever the table's type.
agrees(Call) ->
    Run = fun(Each) -> fun() -> ram_test_ets:run(ram_ets, ordered_set, Each) end end,
    General =
        case Call of
            {pages, [Select, [], Spec, Limit]} -> {pages, [Select, [], unfiltered(Spec), Limit]};
            {Select, [Spec]} when Select =:= select; Select =:= select_reverse;
                                  Select =:= select_count -> {Select, [unfiltered(Spec)]};
            _ -> Call
        end,
    %% After a write, a transaction decodes in Erlang.
    Expected = (catch ram:transaction(fun() ->
        true = ram_ets:delete(model, no_such_key),
        throw((Run(General))())
    end)),
    expect(Expected, (Run(Call))(), {ets:info(model, type), Call}),
    [expect(Expected, ram:transaction(Run(Call)), {transaction, Call}) || rand:uniform(4) =:= 1].

expect(Same, Same, _) ->
    ok;
expect(Expected, Got, Call) when is_list(Expected), is_list(Got) ->
    error({answers_differ, Call, {missing, lists:sublist(Expected -- Got, 3)},
           {extra, lists:sublist(Got -- Expected, 3)}});
expect(Expected, Got, Call) ->
    error({answers_differ, Call, {expected, Expected}, {got, Got}}).

counted(Terms) ->
    Count = fun(Term, In) -> maps:update_with(Term, fun(N) -> N + 1 end, 1, In) end,
    lists:foldl(Count, #{}, Terms).

raw_rows() ->
    ram_data:fold(fun(Row, Rows) -> [Row | Rows] end, [], ram_options:parse(#{table => model})).

put_raw(Key, Value) ->
    ram:put(Key, Value, #{table => {raw, model}}).

is_ordered_key(Key) ->
    binary:longest_common_prefix([Key, <<0, 2>>]) =:= 2.

%% The object of a row, without the NIF's decoders.
by_the_vm({Key, Stored}) ->
    Term = fun(Bytes) ->
        try binary_to_term(Bytes, [used]) of
            {Found, Used} when Used =:= byte_size(Bytes) -> Found;
            _ -> Stored
        catch
            error:badarg -> Stored
        end
    end,
    case Stored of
        <<130, Bytes/binary>> ->
            case Term(Bytes) of
                Object when is_tuple(Object) -> Object;
                _ -> {ram_key:decode(Key), Stored}
            end;
        <<131, _/binary>> -> {ram_key:decode(Key), Term(Stored)};
        _ -> {ram_key:decode(Key), ram_value:decode(Stored)}
    end.

a_match_follows_any_number_of_other_rows(_) ->
    [begin
         true = ram_ets:insert(ram_ets:new(Type, [named_table, Type]),
                               [{N, x, N} || N <- lists:seq(1, 3 * ?ROWS)]),
         [expect([[N]], ram_ets:Select(Type, [{{'$1', '_', N}, [], ['$$']}]), {Type, Select})
          || Select <- [select, select_reverse], N <- [1, 3 * ?ROWS | lists:seq(2040, 2060)]],
         Pages = fun Pages({Page, Rest}) -> Page ++ Pages(ram_ets:match(Rest)); Pages(_) -> [] end,
         expect([[?ROWS]], Pages(ram_ets:match(Type, {'$1', '_', ?ROWS}, 1)), {Type, pages})
     end || Type <- [set, ordered_set]].

the_filter_rules_out_rows(_) ->
    model = ram_ets:new(model, [named_table]),
    {Time, Ref} = {1 bsl 40, make_ref()},
    [begin
         true = ram_ets:delete_all_objects(model),
         true = ram_ets:insert(model, lists:map(Object, lists:seq(1, 3))),
         Spec = [{Head, Guards, ['$_']}],
         Selection = {10, objects, ram_ets_filter:new(Spec)},
         ?assertMatch({[{{_}}], none, _}, ram_nif:walk(<<"model">>, none, Selection, now), Spec),
         ?assertEqual([Object(3)], ram_ets:select(model, Spec))
     end || {Object, Head, Guards} <-
        [{fun(N) -> {N, self(), #{a => [b]}, N} end, {'_', '_', '_', 3}, []},
         {fun(N) -> {N, [fun lists:sum/1, fun() -> N end, Ref, hd(erlang:ports()),
                         <<1:1>>, 1 bsl 2100], N} end, {'_', '_', 3}, []},
         {fun(N) -> {N, x, {y, lists:nth(N, [a, b, c])}} end, {'_', x, {y, c}}, []},
         {fun(N) -> {N, x, <<N>>} end, {'_', '_', '$1'}, [{'==', '$1', <<3>>}]},
         {fun(N) -> {N, x, Time + N} end, {'_', '_', '$1'},
          [{'andalso', {is_integer, '$1'}, {'<', {const, Time + 2}, '$1'}}]},
         {fun(N) -> {N, -N} end, {'_', '$1'}, [{'=<', '$1', -3}]},
         {fun(N) -> {N, lists:nth(N, [a, b, c])} end, {'_', c}, []},
         {fun(N) -> {N, {state, N}} end, {'_', {state, 3}}, []},
         {fun(N) -> {N, x} end, {'$1', '_'}, [{'>=', '$1', 3}]},
         {fun(N) -> {{<<"a">>, {b}, N}, x} end, {{'_', '_', 3}, '_'}, []}]].

%% The end of this key says that its number is a float, which rounds it. Random rows rarely do that.
a_key_may_hide_a_float(_) ->
    model = ram_ets:new(model, [named_table]),
    ok = put_raw(<<(ram_key:encode({1 bsl 53 + 1}))/binary, 4:16>>, <<"1">>),
    Spec = [{{{'$1'}, '_'}, [{'==', '$1', 1 bsl 53}], ['$1']}],
    expect([float(1 bsl 53)], ram_ets:select(model, Spec), Spec).

%% The second clause makes it a traversal.
a_truncated_key_is_a_binary(_) ->
    model = ram_ets:new(model, [named_table]),
    Keys = lists:usort([binary:part(Whole, 0, Size)
                        || Term <- [{}, {{a, 1}, <<"b">>}, atom, 1000],
                           Whole <- [ram_key:encode(Term), ram_key:encode_ordered(Term)],
                           Size <- lists:seq(1, byte_size(Whole) - 1)]),
    [ok = put_raw(Key, <<"1">>) || Key <- Keys],
    [expect([Key], ram_ets:select(model, [{{Key, '_'}, [], [Key]}, {{'_', 2}, [], [2]}]), Key)
     || Key <- Keys].

usual_lookups_take_one_call(_) ->
    [begin
         Objects = [{1, 2}, {<<"b">>, #{at => 1 bsl 40}}, {{c, 3}, x, self()}],
         true = ram_ets:insert(ram_ets:new(Type, [named_table, Type]), Objects),
         %% It answers `wait' until the node has its lease, and has published the insert.
         Answers = fun(Function, Keys) ->
             [ram_test:eventually(fun() -> [_] = [ram_nif:Function(Type, Key)] -- [wait] end)
              || Key <- Keys]
         end,
         ?assertEqual([[[Object]] || Object <- Objects] ++ [[[]]],
                      Answers(lookup, [1, <<"b">>, {c, 3}, absent])),
         ?assertEqual([[true], [false]], Answers(member, [1, absent]))
     end || Type <- [set, ordered_set]],
    true = ram_ets:insert(ram_ets:new(bag, [named_table, bag]), [{1, a}, {1, b}]),
    ram_test:eventually(fun() -> ram_nif:lookup(bag, 1) =:= [{1, a}, {1, b}] end),
    true = ram_ets:insert(set, {d, <<"a">>, x, #{b => {"c"}}}),
    ram_test:eventually(fun() -> ram_nif:lookup_element(set, d, 3) =:= {ok, x} end).

%% The NIF decodes the first rows, and Erlang the longer ones. Two zeros differ from OTP 27 on.
small_bags_agree_with_ets(_) ->
    <<MinusZero/float>> = <<128, 0:56>>,
    Values = [1, 1.0, 0.0, MinusZero, #{a => 1}, #{a => 1.0}, self(), <<0:8000>>],
    Record = fun(Object, Version) ->
        Bytes = term_to_binary(Object, [{minor_version, Version}]),
        <<130, 0, (byte_size(Bytes)):32, Bytes/binary>>
    end,
    [begin
         [model = Module:new(model, [named_table, Type]) || Module <- [ets, ram_ets]],
         [begin
              Objects = [{Count, pick(Values), atom} || _ <- lists:seq(1, Count)],
              [true = ets:insert(model, Object) || Object <- Objects],
              Row = << <<(Record(Object, pick([0, 1, 2])))/binary>> || Object <- Objects>>,
              ok = put_raw(ram_key:encode(Count), Row),
              expect(ets:lookup(model, Count), ram_ets:lookup(model, Count), Type),
              expect(ets:lookup_element(model, Count, 2), ram_ets:lookup_element(model, Count, 2),
                     Type)
          end || Count <- lists:seq(1, 20)],
         [true = Module:delete(model) || Module <- [ets, ram_ets]]
     end || Type <- [bag, duplicate_bag], _ <- lists:seq(1, 5)].

%% Each byte is damaged in turn, also in elements that the call does not return.
damaged_rows_are_looked_up_alike(_) ->
    Object = {key, <<"b">>, "s", {1.5, [x]}, #{a => 1, b => <<>>}, 1 bsl 40, <<>>},
    [begin
         true = ram_ets:insert(ram_ets:new(model, [named_table, Type]), Object),
         [{Key, Row}] = raw_rows(),
         [begin
              ok = put_raw(Key, Damaged),
              [agrees(Call) || Call <- [{lookup, [key]}, {lookup_element, [key, 1]},
                                        {lookup_element, [key, rand:uniform(9) - 1]}]]
          end || Size <- lists:seq(0, byte_size(Row) - 1),
                 <<Before:Size/binary, _, After/binary>> <- [Row],
                 Damaged <- [Before | [<<Before/binary, Byte, After/binary>>
                                       || Byte <- [0, $a, 255]]]],
         true = ram_ets:delete(model)
     end || Type <- [set, bag]].

tables_with_unusual_names_are_read(_) ->
    Names = ['', 'é', 'Ã©', 'α', '\0', default_table, list_to_atom(lists:duplicate(255, $a))],
    [true = ram_ets:insert(ram_ets:new(Name, [named_table]), {key, Name}) || Name <- Names],
    [?assertEqual({[{key, Name}], true, Name},
                  {ram_ets:lookup(Name, key), ram_ets:member(Name, key),
                   ram:get(key, none, #{table => Name})}) || Name <- Names],
    ?assertError(badarg, ram:get(<<"default_table">>, none, #{table => 'ram.tables'})),
    [?assertError(badarg, ram_ets:Read(Name, key))
     || Read <- [lookup, member], Name <- [absent, 'ram.tables', <<"default_table">>]].

%% Each level hashes all those below it, which takes milliseconds.
slow_map_keys_are_not_decoded_in_the_nif(_) ->
    Nest = fun(_, Key) -> maps:from_keys([Key | lists:seq(1, 32)], []) end,
    Nested = lists:foldl(Nest, [], lists:seq(1, 60)),
    model = ram_ets:new(model, [named_table]),
    [begin
         <<131, Body/binary>> = Bytes = term_to_binary(Term),
         ?assertEqual(error, ram_nif:decode_term(Bytes)),
         ?assertMatch({0, _, _}, ram_nif:decode_terms(Body, 1, [])),
         [begin
              true = ram_ets:insert(model, {key, Value}),
              ?assertEqual([{key, Value}], ram_ets:lookup(model, key))
          end || Value <- [Term, lists:duplicate(4, Term)]]
     end || Term <- [Nested, {<<1:1>>, fun lists:sum/1, Nest, Nested}]].

%% The module ram, on a cluster of one in this VM.
-module(ram_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [eventually/1, parallel/1, next_message/0, messages/0, idle_process/0]).

all() ->
    [the_first_call_bootstraps_a_cluster_of_one, calls_on_keys, values_come_back_unchanged,
     many_atoms_keep_their_own_values,
     tables_are_separate, raw_tables_convert_nothing, keys_expire, ttls_are_kept_or_replaced,
     concurrent_updates_add_up, an_exception_in_update_is_the_callers,
     other_writes_do_not_conflict_with_a_new_key,
     a_queued_update_times_out_without_a_late_reply, no_reply_comes_late,
     a_transaction_sees_its_own_writes, an_exception_aborts_a_transaction,
     a_transaction_never_sees_two_revisions, a_transaction_that_always_conflicts_gives_up,
     a_transaction_never_sees_two_clusters, contended_funs_commit_in_a_reservation,
     a_transaction_too_long_for_a_reservation_is_told_why,
     concurrent_transfers_keep_the_total, watches_send_changes_in_order,
     a_watch_ends_when_the_mailbox_is_full, a_watch_ends_with_its_subscriber,
     names_work_with_gen_server, names_are_listed, a_name_is_free_as_soon_as_its_process_exits,
     a_name_does_not_leak_when_its_process_is_killed_early, a_lock_excludes_and_is_released,
     stopping_tells_holders_and_watchers, bad_arguments_are_badarg, the_nif_survives_any_term,
     huge_terms_are_refused_without_being_expanded,
     errors_are_explained, a_full_node_refuses_writes, the_data_survives_crashes_and_reloads,
     a_name_is_freed_after_a_reload, a_watch_survives_a_reload, a_killed_watch_says_so,
     large_work_goes_to_dirty_schedulers, only_large_reads_need_a_dirty_scheduler,
     old_versions_of_a_large_value_are_freed, each_policy_evicts_its_own_choice,
     stopping_under_load_is_safe, the_log_goes_to_logger, bad_settings_stop_the_start,
     a_weak_cookie_is_no_secret_beyond_loopback, the_manuals_examples_run,
     the_node_still_says_what_is_translated, a_nif_of_another_version_is_refused,
     a_bad_data_dir_is_explained].

init_per_testcase(_, Config) ->
    ram_test:seed(),
    ok = ram:start(),
    Config.

end_per_testcase(_, _) ->
    logger:set_primary_config(level, warning),
    _ = ram:stop(),
    application:unload(ram).

restart_with(Settings) ->
    _ = ram:stop(),
    _ = application:unload(ram),
    ok = application:load(ram),
    ok = application:set_env([{ram, Settings}]),
    application:start(ram).

%% Keys

the_first_call_bootstraps_a_cluster_of_one(_) ->
    ?assertMatch(#{state := stopped, health := down, health_reason := <<_, _/binary>>},
                 ram:status()),
    ?assertEqual(not_running, ram:subcluster_nodes()),
    ?assertEqual(undefined, ram:get(key)),
    {ok, Version} = application:get_key(ram, vsn),
    ?assertEqual(list_to_binary(Version), map_get(version, ram:status())),
    ?assertMatch(#{state := ok, voters := [_], health := ok, health_reason := <<>>,
                   health_codes := []}, ram:status()),
    ?assertEqual([node()], ram:nodes()),
    ?assertEqual([], ram:subcluster_nodes()),
    ok = ram:stop(),
    ?assertError(noproc, ram:get(key)),
    ?assertError(noproc, ram:update(key, 0, fun(N) -> N end)),
    ?assertEqual({error, timeout}, ram:await(infinity)).

calls_on_keys(_) ->
    ?assertEqual({error, default}, {ram:fetch(key), ram:get(key, default)}),
    ?assertEqual({true, false}, {ram:put_new(key, 1), ram:put_new(key, 2)}),
    ?assertEqual(6, ram:incr(key, 5)),
    ok = ram:update(key, 0, fun(N) -> N * 2 end),
    ?assertEqual({ok, 12}, ram:fetch(key, #{reads => stale})),
    ?assertEqual({ok, 12}, ram:take(key)),
    ?assertEqual(error, ram:take(key)),
    ok = ram:update(key, default, fun(_) -> error(not_called) end),
    ?assertEqual(default, ram:get(key)),
    ?assertError(badarg, ram:incr(key, 1)),
    ok = ram:put(key, (1 bsl 63) - 1),
    ?assertError(badarg, ram:incr(key, 1)),
    ok = ram:delete(key),
    ok = ram:delete(key),
    ?assertEqual(-1, ram:incr(key, -1)).

%% The NIF and ram_value each decode some values, and large ones are copied on a dirty scheduler.
values_come_back_unchanged(Config) ->
    Edges = [<<>>, <<"0">>, <<"-0">>, <<"+1">>, <<"01">>, <<"-">>, <<"1 ">>, <<130>>, <<131>>, 0,
             <<"9223372036854775807">>, <<"9223372036854775808">>, -(1 bsl 63), 1 bsl 63,
             term_to_binary(inner), fun() -> Config end, lists:seq(1, 5000),
             binary:copy(<<"x">>, 16 bsl 20)]
        ++ [Value || Size <- [8000, 9000, 17000, 140000], Bytes <- [rand:bytes(Size)],
                     Value <- [<<"x", Bytes/binary>>, <<131, Bytes/binary>>, #{body => Bytes},
                               {Bytes, make_ref()}, binary_to_list(Bytes)]],
    lists:foreach(
      fun(Value) ->
          Key = ram_test:pick([ram_test:term(2), lists:seq(1, 1000)]),
          ok = ram:put(Key, Value),
          ?assert(ram:fetch(Key) =:= {ok, Value}, Key),
          ?assert(ram:take(Key) =:= {ok, Value}, Key)
      end, Edges ++ [ram_test:term(2) || _ <- lists:seq(1, 500)]).

%% More atoms, and longer ones, than the NIF keeps encoded.
many_atoms_keep_their_own_values(_) ->
    Atoms = [list_to_atom(lists:duplicate(N, C)) || N <- lists:seq(0, 70), C <- [$a, 0, 16#3B1]],
    [ok = ram:put(Atom, Atom) || Atom <- Atoms],
    [?assertEqual({Atom, Atom}, {ram:get(Atom), ram:get(Atom)}) || Atom <- Atoms ++ Atoms].

tables_are_separate(_) ->
    ok = ram:put(key, 0),
    ok = ram:put(key, 1, #{table => one}),
    ?assertEqual([0, 1, none],
                 [ram:get(key, none, #{table => Table}) || Table <- [<<"0">>, <<"one">>, two]]).

raw_tables_convert_nothing(_) ->
    Raw = #{table => {raw, <<"0">>}},
    ok = ram:put(<<"n">>, <<"12">>, Raw),
    ?assertEqual({<<"12">>, 12}, {ram:get(<<"n">>, none, Raw), ram:get(<<"n">>)}),
    ?assertError(badarg, ram:put(atom, <<>>, Raw)),
    ?assertError(badarg, ram:put(<<"n">>, 12, Raw)).

keys_expire(_) ->
    {ok, Ref} = ram:watch(key),
    ok = ram:put(key, value, #{ttl => 20}),
    ?assertEqual({ram, Ref, {put, key, value}}, next_message()),
    ?assertEqual({ram, Ref, {delete, key, expired}}, next_message()),
    ?assertEqual(error, ram:fetch(key)).

ttls_are_kept_or_replaced(_) ->
    Short = #{ttl => 500},
    ram:transaction(fun() ->
        [ok = ram:put(Key, 1, Short) || Key <- [updated, incremented, overwritten]],
        ok = ram:update(updated, 0, fun(N) -> N + 1 end),
        2 = ram:incr(incremented, 1, #{ttl => 600000}),
        ok = ram:put(overwritten, 2)
    end),
    1 = ram:incr(limit, 1, Short),
    true = ram:put_new(new, 1, Short),
    ok = ram:update(defaulted, 1, fun(N) -> N end, Short),
    ok = ram:update(defaulted, 1, fun(N) -> N + 1 end),
    [eventually(fun() -> ram:fetch(Key) =:= error end)
     || Key <- [updated, incremented, limit, new, defaulted]],
    ?assertEqual(2, ram:get(overwritten)).

%% Updates

concurrent_updates_add_up(_) ->
    Update = fun(Fun) -> fun() -> [catch ram:update(sum, 1, Fun) || _ <- lists:seq(1, 50)] end end,
    ok = ram:put(sum, 0),
    Results = parallel(lists:append(lists:duplicate(20, [Update(fun(N) -> N + 1 end),
                                                         Update(fun(_) -> throw(mine) end)]))),
    ?assertEqual(1000, ram:get(sum)),
    ?assertEqual(lists:append(lists:duplicate(20, [[ok], [mine]])),
                 lists:map(fun lists:usort/1, Results)).

an_exception_in_update_is_the_callers(_) ->
    ok = ram:put(key, 1),
    ?assertExit(mine, ram:update(key, 0, fun(_) -> exit(mine) end)),
    ?assertEqual(1, ram:get(key)).

%% Locks, names and fills are taken on these conditions, too. Clearing a table changes the last
%% change of every absent key, as each write to a table does for one absent key in 4,096.
other_writes_do_not_conflict_with_a_new_key(_) ->
    ok = ram:put(other, 1),
    Deadline = ram_deadline:in(60000),
    {none, Conditions} = ram_node:read_for_update(<<"new">>, <<"key">>, Deadline),
    Create = Conditions ++ [{put, <<"new">>, <<"key">>, <<"value">>}],
    ok = ram:clear(#{}),
    ?assertMatch({ok, _, _}, ram_node:commit(Create, Deadline)),
    ?assertEqual(conflict, ram_node:commit(Create, Deadline)).

a_queued_update_times_out_without_a_late_reply(_) ->
    ok = ram:put(key, 0),
    Test = self(),
    Fun = fun(N) when self() =:= Test -> ram:incr(key, 1), N;  % conflicts, so it is queued
             (_) -> Test ! {combiner, self()}, receive go -> late end
          end,
    ?assertError({timeout, {ram, _}}, ram:update(key, 0, Fun, #{timeout => 1000})),
    {combiner, Combiner} = next_message(),
    Monitor = monitor(process, Combiner),
    Combiner ! go,
    ?assertMatch({'DOWN', Monitor, _, _, normal}, next_message()),
    ?assertEqual([], messages()).

no_reply_comes_late(_) ->
    ok = ram:await(infinity),
    [catch ram:put(N, N, #{timeout => 0}) || N <- lists:seq(1, 500)],
    ok = ram:put(last, write),
    ?assertEqual([], messages()).

%% Transactions

a_transaction_sees_its_own_writes(_) ->
    ok = ram:put(old, 1),
    Outside = fun() -> hd(parallel([fun() -> ram:get(new) end])) end,
    Result = ram:transaction(fun() ->
        [ram:put_new(new, 1), ram:put_new(new, 2), ram:incr(new, 2), ram:take(old), ram:fetch(old),
         Outside()]
    end),
    ?assertEqual([true, false, 3, {ok, 1}, error, undefined], Result),
    ?assertEqual({3, undefined}, {ram:get(new), ram:get(old)}).

an_exception_aborts_a_transaction(_) ->
    Aborted = fun() -> ram:transaction(fun() -> ram:put(inner, 1), throw(mine) end) end,
    ?assertThrow(mine, Aborted()),
    ram:transaction(fun() -> ram:put(outer, 1), mine = (catch Aborted()) end),
    ?assertEqual({1, undefined}, {ram:get(outer), ram:get(inner)}).

a_transaction_never_sees_two_revisions(_) ->
    SetBoth = fun(N) -> fun() -> ram:transaction(fun() -> ram:put(a, N), ram:put(b, N) end) end end,
    (SetBoth(1))(),
    Result = ram:transaction(fun() ->
        A = ram:get(a),
        A =:= 1 andalso parallel([SetBoth(2)]),
        {A, catch ram:get(b)}  % catching does not hide the conflict
    end),
    ?assertEqual({2, 2}, Result).

a_transaction_never_sees_two_clusters(_) ->
    [ok = ram:put(Key, old) || Key <- [a, b]],
    Restart = fun() -> ok = ram:stop_cluster([node()]), ok = ram:start_cluster([node()]) end,
    Fun = fun() ->
        A = ram:get(a),
        A =:= old andalso parallel([Restart]),
        {A, ram:get(b)}
    end,
    ?assertEqual({undefined, undefined}, ram:transaction(Fun)).

a_transaction_that_always_conflicts_gives_up(_) ->
    ok = ram:await(infinity),
    Fun = fun() ->
        _ = ram:get(first),
        parallel([fun() -> ram:incr(first, 1), ram:incr(second, 1) end]),
        ram:put(result, ram:get(second))
    end,
    ?assertError({not_applied, conflict}, ram:transaction(Fun, #{timeout => 200})),
    ?assertEqual(error, ram:fetch(result)).

%% Starts a write of `hot' in another process, and gives it `Patience' milliseconds to come first.
let_another_write(Patience) ->
    {_, Monitor} = spawn_monitor(fun() -> ram:incr(hot, 1) end),
    receive
        {'DOWN', Monitor, _, _, _} -> ok
    after Patience -> demonitor(Monitor, [flush])
    end.

contended_funs_commit_in_a_reservation(_) ->
    ok = ram:put(hot, 0),
    Copy = fun() -> Hot = ram:get(hot), let_another_write(30), ram:put(seen, Hot) end,
    ok = ram:transaction(Copy),
    ok = ram:transaction(fun() -> Copy(), timer:sleep(300), Copy() end),
    Read = fun() -> _ = ram:get(seen), let_another_write(30), ram:get(hot) end,
    ?assert(ram:transaction(Read) > ram:get(seen)),
    ok = ram:update(hot, 0, fun(_) -> let_another_write(30), -1000 end),
    ?assert(ram:get(hot) < 0).

a_transaction_too_long_for_a_reservation_is_told_why(_) ->
    Slow = fun() ->
        _ = ram:get(first),
        timer:sleep(500),
        parallel([fun() -> ram:incr(first, 1), ram:incr(second, 1) end]),
        ram:get(second)
    end,
    {'EXIT', {{not_applied, conflict}, Stack}} = (catch ram:transaction(Slow, #{timeout => 950})),
    #{general := Text} = ram_error:format_error({not_applied, conflict}, Stack),
    ?assertNotEqual(nomatch, string:find(Text, "too little time left")).

concurrent_transfers_keep_the_total(_) ->
    Accounts = [a, b, c],
    [ram:put(Account, 100) || Account <- Accounts],
    Transfer = fun() ->
        ?assertEqual(300, lists:sum([ram:get(Account) || Account <- Accounts])),
        [ram:put(Account, ram:get(Account) + By) || By <- [-7, 7],
                                                    Account <- [ram_test:pick(Accounts)]]
    end,
    Worker = fun() -> [ram:transaction(Transfer) || _ <- lists:seq(1, 30)] end,
    parallel(lists:duplicate(8, Worker)),
    ?assertEqual(300, lists:sum([ram:get(Account) || Account <- Accounts])).

%% Watches

watches_send_changes_in_order(_) ->
    table = ram_ets:new(table, [named_table]),
    In = #{table => table},
    ok = ram:put({k, 1}, earlier, In),
    {ok, OfKey} = ram:watch({k, 1}, In),
    {ok, OfTable} = ram:watch_table(table),
    ok = ram:put({k, 1}, #{v => 1}, In),
    ok = ram:put({k, 1}, in_another_table),
    ok = ram:put({k, 1.0}, 2, In),
    ok = ram:delete({k, 1}, In),
    true = ram_ets:delete_all_objects(table),
    Events = fun(Ref, Count) -> [receive {ram, Ref, E} -> E end || _ <- lists:seq(1, Count)] end,
    ?assertEqual([{put, {k, 1}, #{v => 1}}, {delete, {k, 1}, erased}, {delete, {k, 1}, cleared}],
                 Events(OfKey, 3)),
    ?assertEqual([{put, {k, 1}, #{v => 1}}, {put, {k, 1.0}, 2}, {delete, {k, 1}, erased}, cleared],
                 Events(OfTable, 4)),
    ok = ram:put({k, 1}, unread, In),
    eventually(fun() -> length(messages()) =:= 2 end),
    ok = ram:unwatch(OfKey),
    ok = ram:put({k, 1}, last, In),
    ?assertMatch([{put, _, unread}, {put, _, last}], Events(OfTable, 2)),
    ?assertEqual([], messages()).

a_watch_ends_when_the_mailbox_is_full(_) ->
    {ok, Ref} = ram:watch(key, #{max_queue => 10}),
    [ram:put(key, N) || N <- lists:seq(1, 50)],
    eventually(fun() -> lists:last(messages()) =:= {ram, Ref, {ended, overloaded}} end),
    ?assert(length(messages()) =< 11).

a_watch_ends_with_its_subscriber(_) ->
    parallel([fun() -> {ok, _} = ram:watch(key), 1 = ets:info(ram_watches, size) end]),
    eventually(fun() -> ets:info(ram_watches, size) =:= 0 end).

%% Names and locks

init(State) -> {ok, State}.
handle_call(ping, _, State) -> {reply, pong, State}.

names_work_with_gen_server(_) ->
    Name = {via, ram, {server, 1}},
    {ok, Pid} = gen_server:start(Name, ?MODULE, [], []),
    ?assertEqual({error, {already_started, Pid}}, gen_server:start(Name, ?MODULE, [], [])),
    ?assertEqual(pong, gen_server:call(Name, ping)),
    ok = ram:unregister_name({server, 1}),
    ?assertExit({badarg, {{server, 1}, hello}}, ram:send({server, 1}, hello)),
    yes = ram:register_name({server, 1}, self()),
    ok = gen_server:stop(Pid),
    ?assertEqual(self(), ram:send({server, 1}, hello)),
    ?assertEqual(hello, next_message()).

names_are_listed(_) ->
    ?assertEqual([], ram:registered_names()),
    Names = [name, <<"name">>, 1, 1.0 | [{room, N} || N <- lists:seq(1, 600)]],
    Holders = [idle_process() || _ <- Names],
    parallel([fun() -> yes = ram:register_name(Name, Pid) end
              || {Name, Pid} <- lists:zip(Names, Holders)]),
    {ok, Manager} = ram_singleton:start_link(singleton, ram_test_child:spec(polite)),
    {started, _} = next_message(),
    Listed = ram:with_lock(lock, fun(_) -> ram:transaction(fun ram:registered_names/0) end),
    ?assertEqual({[], []}, {Listed -- Names, Names -- Listed}),
    ok = gen_server:stop(Manager),
    ok = ram:unregister_name(name),
    [exit(Pid, kill) || Pid <- tl(tl(Holders))],
    ?assertEqual([<<"name">>], ram:registered_names()).

a_name_is_free_as_soon_as_its_process_exits(_) ->
    lists:foreach(
      fun(_) ->
          Pid = idle_process(),
          ?assertEqual(yes, ram:register_name(name, Pid)),
          ?assertEqual(Pid, ram:whereis_name(name)),
          exit(Pid, kill)
      end, lists:seq(1, 100)),
    eventually(fun() -> claims(<<"ram.names">>) =:= 0 end).

a_name_does_not_leak_when_its_process_is_killed_early(_) ->
    Test = self(),
    ok = ram:await(infinity),
    Pids = [spawn(fun() -> Test ! ready, ram:register_name(N, self()), timer:sleep(infinity) end)
            || N <- lists:seq(1, 200)],
    [ready = next_message() || _ <- Pids],
    [exit(Pid, kill) || Pid <- Pids],
    eventually(fun() -> ets:info(ram_claims, size) =:= 0 end),
    ?assertEqual(0, claims(<<"ram.names">>)).

claims(Table) ->
    ram_node:table_size(Table, none, ram_deadline:in(5000)).

a_lock_excludes_and_is_released(_) ->
    Critical = fun(Token) ->
        {Count, Last} = ram:get(state, {0, 0}),
        ?assert(Token > Last),
        ram:put(state, {Count + 1, Token})
    end,
    Worker = fun() ->
        %% tidy: timing: the lock is not fair, so a worker may wait for all the others
        [ram:with_lock(lock, Critical, #{timeout => infinity}) || _ <- lists:seq(1, 10)]
    end,
    parallel(lists:duplicate(8, Worker)),
    ?assertMatch({80, _}, ram:get(state)),
    ?assertThrow(mine, ram:with_lock(lock, fun(_) -> throw(mine) end)),
    Again = fun(_) -> ram:with_lock(lock, fun(_) -> ok end, #{timeout => 500}) end,
    ?assertError({not_applied, conflict}, ram:with_lock(lock, Again)),
    ?assertExit(_, parallel([fun() -> ram:with_lock(lock, fun(_) -> exit(self(), kill) end) end])),
    ?assertEqual(free, ram:with_lock(lock, fun(_) -> free end)),
    ?assertEqual([], messages()).

stopping_tells_holders_and_watchers(_) ->
    lists:foreach(
      fun(Stop) ->
          ok = ram:restart_server(),
          Pid = idle_process(),
          Monitor = monitor(process, Pid),
          yes = ram:register_name(name, Pid),
          {ok, Ref} = ram:watch(key),
          ok = Stop(),
          ?assertNot(is_process_alive(Pid)),
          receive {'DOWN', Monitor, _, _, Why} -> ?assertEqual({ram, {name_lost, name}}, Why) end,
          ?assertEqual({ram, Ref, {ended, unavailable}}, next_message())
      end, [fun() -> ram:stop_cluster([node()]) end, fun ram:stop/0]).

%% A good guest

bad_arguments_are_badarg(_) ->
    Terabyte = lists:duplicate(100000, binary:copy(<<"x">>, 10 bsl 20)),
    Calls = [{get, [key, none, [{table, t}]]}, {get, [key, none, #{tabel => t}]},
             {get, [fun() -> ok end]}, {put, [key, 1, #{ttl => 0}]},
             {put, [key, 1, #{timeout => -1}]}, {put, [key, 1, #{table => "string"}]},
             {put, [key, 1, #{table => binary:copy(<<"t">>, 256)}]},
             {put, [key, binary:copy(<<"x">>, (16 bsl 20) + 1)]}, {incr, [key, 1.5]},
             {incr, [key, 1 bsl 63]}, {update, [key, 0, no_fun]}, {transaction, [no_fun]},
             {watch_table, [1]}, {unwatch, [1]}, {register_name, [name, no_pid]},
             {register_name, [binary:copy(<<"n">>, 65535), self()]}, {with_lock, [name, no_fun]},
             {await, [soon]}, {start_cluster, [[]]}, {start_cluster, [[1]]}, {recover, [yes]},
             {delete, [name, #{table => 'ram.names'}]},
             {put, [<<"lock">>, <<>>, #{table => {raw, <<"ram.locks">>}}]},
             {put, [key, Terabyte]}, {put, [Terabyte, 1]},
             {transaction, [fun() -> [ram:put(key, Value) || Value <- Terabyte] end]}],
    t = ram_ets:new(t, [named_table]),
    ?assertError(badarg, ram_ets:insert(t, [{1, 2, Big} || Big <- Terabyte])),
    [?assertError(badarg, apply(ram, Function, Arguments)) || {Function, Arguments} <- Calls].

%% Each of these calls would run for hours, or exhaust the memory, if it visited the whole term.
huge_terms_are_refused_without_being_expanded(_) ->
    Double = fun(Pair) ->
        lists:foldl(fun(_, Half) -> Pair(Half) end, <<0:8000>>, lists:seq(1, 60))
    end,
    Terms = [Double(fun(Half) -> {Half, Half} end), Double(fun(Half) -> [Half | Half] end),
             Double(fun(Half) -> #{left => Half, right => Half} end)],
    table = ram_ets:new(table, [named_table]),
    lists:foreach(
      fun(Huge) ->
          ?assertError(badarg, ram:get({Huge})),
          ?assertError(badarg, ram:put(key, Huge)),
          ?assertError(badarg, ram_ets:insert(table, [{key, 1, Huge}]))
      end, Terms ++ [fun() -> Term end || Term <- Terms]),
    Integer = 1 bsl 40000,
    [?assertNotEqual(nomatch, string:find(explanation(fun() -> ram:get(Key) end), "huge_integer"))
     || Key <- [Integer, {[#{a => -Integer}]}, [a | Integer]]].

explanation(Fun) ->
    try Fun() catch error:badarg:Stack -> erl_error:format_exception(error, badarg, Stack) end.

the_nif_survives_any_term(_) ->
    ok = ram:put(key, value),
    Operation = fun() ->
        Kind = ram_test:pick([put, add, own, take, clear, if_unchanged, set_ttl_if_none,
                              in_reservation, set_ttl, remove_ttl, if_present]),
        list_to_tuple([Kind, <<"fuzz">> | [argument() || _ <- lists:seq(1, rand:uniform(4) - 1)]])
    end,
    Nifs = [{fetch, 3}, {read, 3}, {scan, 2}, {await_key, 4}, {fence, 2}, {table_size, 3},
            {commit, 3}, {watch, 2}, {new_owner, 1}, {evict, 3}, {start, 1}, {decode_term, 1},
            {decode_terms, 3}, {decode_pairs, 2}, {reserve, 4}, {release, 1}, {ttl, 2},
            {may_read, 1}, {table_change, 1}],
    lists:foreach(
      fun(_) ->
          {Nif, Arity} = ram_test:pick(Nifs),
          _ = (catch apply(ram_nif, Nif, [argument() || _ <- lists:seq(1, Arity)])),
          _ = (catch ram_nif:commit(make_ref(), 1000, [Operation()]))
      end, lists:seq(1, 3000)),
    ok = ram:put(other, value),
    ?assertEqual(value, ram:get(key)).

argument() ->
    ram_test:pick([ram_test:term(1), <<"bytes">>, 1, (1 bsl 63) - 1, -(1 bsl 63), 1 bsl 32]).

errors_are_explained(_) ->
    Text = explanation(fun() -> ram:get(key, none, #{tabel => t}) end),
    ?assertNotEqual(nomatch, string:find(Text, "unknown option, or a bad value: {tabel,t}")).

a_full_node_refuses_writes(_) ->
    ok = restart_with([{max_memory, 1 bsl 20}]),
    try [ram:put(N, <<0:800000>>) || N <- lists:seq(1, 100)] of
        _ -> error(no_limit)
    catch
        error:{not_applied, out_of_memory}:Stack ->
            #{general := Text} = ram_error:format_error(ignored, Stack),
            ?assertMatch({_, _}, binary:match(Text, <<"max_memory">>))
    end,
    ?assertMatch(#{max_memory := 1 bsl 20, memory := Bytes} when Bytes > 500000, ram:status()),
    ok = ram:delete(1).

%% Each policy leaves another set of these keys, which are all older than the others.
each_policy_evicts_its_own_choice(_) ->
    Ttl = #{ttl => 3600000},
    Survivors = fun(Policy) ->
        ok = restart_with([{max_memory, 1 bsl 20}, {when_full, Policy}]),
        unused = ram_ets:new(unused, [ordered_set, named_table]),
        Holder = idle_process(),
        yes = ram:register_name(name, Holder),
        ok = ram:put(without_ttl, 1),
        [ok = ram:put(Key, 1, Ttl) || Key <- [recent, frequent]],
        [1 = ram:get(frequent) || _ <- lists:seq(1, 10000)],
        [begin ram:get(recent), ram:put(N, <<0:100000/unit:8>>, Ttl) end || N <- lists:seq(1, 25)],
        eventually(fun() -> map_get(evicted_keys, ram:status()) >= 15 end),
        ?assertEqual({ordered_set, Holder}, {ram_ets:info(unused, type), ram:whereis_name(name)}),
        [Key || Key <- [without_ttl, recent, frequent], ram:get(Key) =:= 1]
    end,
    [?assertEqual({Policy, Expected}, {Policy, Survivors(Policy)})
     || {Policy, Expected} <- [{evict_oldest, []},
                               {allkeys_lru, [recent]},
                               {allkeys_lfu, [recent, frequent]},
                               {volatile_lru, [without_ttl, recent]},
                               {volatile_lfu, [without_ttl, recent, frequent]}]].

the_data_survives_crashes_and_reloads(_) ->
    logger:set_primary_config(level, none),
    ok = ram:put(key, value),
    Holder = idle_process(),
    yes = ram:register_name(name, Holder),
    lists:foreach(
      fun(Server) ->
          Old = whereis(Server),
          exit(Old, kill),
          eventually(fun() -> not lists:member(whereis(Server), [Old, undefined]) end)
      end, [ram_cluster, ram_owner, ram_log]),
    eventually(fun() -> not is_process_alive(Holder) andalso claims(<<"ram.names">>) =:= 0 end),
    {module, _} = code:load_file(ram_nif),
    code:purge(ram_nif),
    true = code:delete(ram_nif),
    code:purge(ram_nif),
    ?assertEqual(value, ram:get(key)),
    ?assertEqual(yes, ram:register_name(name, self())),
    ok = ram:unregister_name(name).

a_name_is_freed_after_a_reload(_) ->
    Holder = idle_process(),
    yes = ram:register_name(name, Holder),
    [{_, {Holder, Keeper}}] = ets:tab2list(ram_claims),
    eventually(fun() -> process_info(Keeper, status) =:= {status, waiting} end),
    {module, _} = code:load_file(ram_claim),
    code:purge(ram_claim),
    Holder ! stop,
    eventually(fun() -> claims(<<"ram.names">>) =:= 0 end).

a_watch_survives_a_reload(_) ->
    {ok, Ref} = ram:watch(key),
    [{Ref, Guard, Relay}] = ets:tab2list(ram_watches),
    [eventually(fun() -> process_info(Pid, status) =:= {status, waiting} end)
     || Pid <- [Guard, Relay]],
    {module, _} = code:load_file(ram_watch),
    code:purge(ram_watch),
    ok = ram:put(key, value),
    ?assertEqual({ram, Ref, {put, key, value}}, next_message()),
    ok = ram:unwatch(Ref).

%% As a purge does to a relay that is busy.
a_killed_watch_says_so(_) ->
    {ok, Ref} = ram:watch(key),
    [{Ref, _, Relay}] = ets:tab2list(ram_watches),
    exit(Relay, kill),
    ?assertEqual({ram, Ref, {ended, unavailable}}, next_message()),
    eventually(fun() -> ets:info(ram_watches, size) =:= 0 end).

large_work_goes_to_dirty_schedulers(_) ->
    <<_:1, Misaligned:(1 bsl 20)/binary, _/bits>> = binary:copy(<<"x">>, 2 bsl 20),
    Tuple = erlang:make_tuple(10000, 1),
    Put = fun(Value) -> fun() -> ram:put(key, Value) end end,
    Get = fun(Key) -> fun() -> catch ram:get(Key) end end,
    Cases = [{[], Put({small, <<"value">>})},
             {[], Get({small, "key"})},
             {[commit_dirty], Put(Misaligned)},
             {[commit_dirty, encode_term_dirty], Put({Misaligned})},
             {[encode_term_dirty], Put(1 bsl 100000)},
             {[encode_key_dirty], Get(Misaligned)},
             {[encode_key_dirty], Get({[#{key => Misaligned}]})},
             {[send_dirty], fun() -> ram_cost:send(self(), Tuple) end}],
    ?assertEqual([Expected || {Expected, _} <- Cases], [dirty_nifs(Fun) || {_, Fun} <- Cases]).

only_large_reads_need_a_dirty_scheduler(_) ->
    Values = [[#{id => N, name => <<"Ada">>, role => admin} || N <- lists:seq(1, Count)]
              || Count <- [300, 2000]]
        ++ [binary:copy(<<"x">>, 100000), {ok, binary:copy(<<"x">>, 100000)}],
    Objects = lists:enumerate(Values ++ lists:seq(1, 1000)),
    lists:foreach(
      fun({Type, Traversal}) ->
          true = ram_ets:insert(ram_ets:new(Type, [Type, named_table]), Objects),
          Get = fun() -> [ram:get(N, none, #{table => Type}) || N <- [1, 2, 3, 4]] end,
          ?assertEqual([], dirty_nifs(fun() ->
                                          Values = Get(),
                                          Values = ram:transaction(Get),
                                          Objects = lists:sort(ram_ets:tab2list(Type))
                                      end)),
          true = ram_ets:insert(Type, {1, binary:copy(<<"x">>, 4 bsl 20)}),
          ?assertEqual(lists:sort([read, Traversal]),
                       dirty_nifs(fun() -> Get(), ram_ets:tab2list(Type) end))
      end, [{set, walk}, {ordered_set, range}]).

%% The VM collects a process sooner the more bytes its binaries have. From OTP 27 on, this reader
%% would keep hundreds of versions that the VM does not count.
old_versions_of_a_large_value_are_freed(_) ->
    Size = 1 bsl 20,
    ok = ram:stop(),
    ok = application:set_env(ram, max_memory, 128 * Size),
    ok = ram:start(),
    ok = ram:await(infinity),
    ok = application:unset_env(ram, max_memory),
    Ballast = lists:seq(1, 30000),
    Reads = [fun() -> ram:get(key, none, #{table => large}) end,
             fun() -> element(2, hd(ram_ets:tab2list(large))) end,
             fun() -> ram:transaction(fun() -> ram_ets:lookup_element(large, key, 2) end) end],
    large = ram_ets:new(large, [named_table]),
    Step = fun(N, {Previous, Peak}) ->
        Write = fun() -> ram_ets:insert(large, {key, binary:copy(<<"v", N:24>>, Size div 4)}) end,
        parallel([Write]),
        Value = (lists:nth(1 + N rem 3, Reads))(),
        ?assert(Value =/= Previous andalso binary:referenced_byte_size(Value) >= Size),
        _ = lists:reverse(Ballast),
        {Value, max(Peak, resident_bytes())}
    end,
    %% Until then the log and the history of changes grow.
    {_, Warm} = lists:foldl(Step, {none, 0}, lists:seq(1, 200)),
    {_, Peak} = lists:foldl(Step, {none, 0}, lists:seq(1, 300)),
    io:format("~b MiB, then ~b MiB", [Warm bsr 20, Peak bsr 20]),
    ?assert(Peak - Warm < 100 * Size, {Warm, Peak}).

resident_bytes() ->
    {ok, File} = file:open("/proc/self/status", [read, raw, binary]),
    {ok, Status} = file:read(File, 8192),
    ok = file:close(File),
    {match, [KiB]} = re:run(Status, "VmRSS:\\s*(\\d+)", [{capture, [1], binary}]),
    1024 * binary_to_integer(KiB).

%% The NIFs that `Fun' runs on dirty schedulers, whose id in a trace is 0.
dirty_nifs(Fun) ->
    {Pid, Monitor} = spawn_monitor(fun() -> receive go -> Fun() end end),
    1 = erlang:trace(Pid, true, [running, scheduler_id]),
    Pid ! go,
    receive {'DOWN', Monitor, _, _, Reason} -> normal = Reason end,
    Delivered = erlang:trace_delivered(Pid),
    receive {trace_delivered, _, Delivered} -> ok end,
    lists:usort([Nif || {trace, Traced, in, {ram_nif, Nif, _}, 0} <- messages(), Traced =:= Pid]).

stopping_under_load_is_safe(_) ->
    Loop = fun Loop(Call) -> _ = (catch Call()), Loop(Call) end,
    Workers = [spawn_link(fun() -> Loop(Call) end)
               || Call <- [fun() -> ram:get(key) end, fun() -> ram:incr(key, 1) end]],
    lists:foreach(
      fun(_) ->
          ok = ram:start_cluster([node()]),
          eventually(fun() -> ram:get(key, 0) > 0 end),
          ok = ram:stop_cluster([node()]),
          ?assertError(noproc, ram:get(key))
      end, lists:seq(1, 10)),
    [begin unlink(Worker), exit(Worker, kill) end || Worker <- Workers].

the_log_goes_to_logger(_) ->
    Test = self(),
    Filter = fun(#{meta := #{application := ram}, msg := {Format, Arguments}}, _) ->
                     Test ! iolist_to_binary(io_lib:format(Format, Arguments)), stop;
                (_, _) -> ignore
             end,
    logger:set_primary_config(level, info),
    ok = logger:add_primary_filter(test, {Filter, []}),
    ok = ram:put(key, value),
    eventually(fun() -> [] =/= [M || <<"ram: ", _/binary>> = M <- messages()] end),
    ok = logger:remove_primary_filter(test),
    ?assertEqual(<<"see `ram:status()`; raise max_memory, or ram:recover()">>,
                 ram_wording:translate(<<"see `ram status`; raise --max-memory, or ram recover">>)),
    ?assertMatch(<<"it is shard a; a program cannot embed a node of a shard", _/binary>>,
                 ram_wording:translate(<<"it is shard a; start this node with --shard a">>)).

the_node_still_says_what_is_translated(_) ->
    Root = os:getenv("RAM_SOURCE_DIR"),
    Sources = [Text || File <- filelib:wildcard(Root ++ "/src/{net,node,runtime,tls}/**/*.{cc,h}"),
                       not lists:suffix("_test.cc", File), {ok, Text} <- [file:read_file(File)]],
    Joined = re:replace(Sources, "\"\\s+\"", "", [global, {return, binary}]),  % adjacent literals
    ?assertEqual([], [Phrase || Phrase <- maps:keys(ram_wording:phrases()),
                                binary:match(Joined, Phrase) =:= nomatch]).

bad_settings_stop_the_start(_) ->
    logger:set_primary_config(level, none),
    %% With a join list, the node starts at once.
    {ok, Socket} = gen_tcp:listen(0, [{ip, loopback}]),
    {ok, Port} = inet:port(Socket),
    Join = {join, [lists:concat(["127.0.0.1:", Port])]},
    lists:foreach(
      fun({Settings, Words}) ->
          {error, {{cannot_start, Text}, _}} = restart_with(Settings),
          ?assertNotEqual(nomatch, string:find(Text, Words), Text)
      end,
      [{[{expect, three}], "expect must be an integer"},
       {[{dir, "data"}], "there is no setting dir; correct or remove it"},
       {[Join, {secret, "short"}], "characters"},
       {[Join, {secret, ""}], "empty"},
       {[Join, {failover_after, 1}], "failover"},  % tidy: timing: a value that is refused
       {[Join, {keep_voters, 7}], "keep_voters"},
       {[Join, {clock_device, off}], "auto, none, or a path"},
       {[Join, {clock_device, "/no/such/clock"}], "cannot open \"/no/such/clock\""},
       {[{join, ["no port"]}], "join"}]),
    ok = restart_with([Join, {clock_device, none}]),
    ?assertMatch(#{clock_guard := <<"none", _/binary>>, clock_stalls := 0}, ram:status()),
    ok = restart_with([Join]),
    ?assertError(badarg, ram:register_name(needs_distribution, self())).

a_bad_data_dir_is_explained(_) ->
    logger:set_primary_config(level, none),
    ?assertMatch({error, {{cannot_start, _}, _}}, restart_with([{data_dir, ""}])),
    ok = restart_with([{data_dir, code:which(?MODULE)}]),
    ?assertError(noproc, ram:put(key, 1, #{timeout => 60000})),
    ?assertNotEqual(nomatch, string:find(map_get(waiting_for, ram:status()), "data_dir: cannot")).

a_nif_of_another_version_is_refused(_) ->
    ok = ram:stop(),
    ok = application:unload(ram),
    ok = application:load({application, ram, [{vsn, "0.0.1"}, {mod, {ram_app, []}}]}),
    ?assertMatch({error, {cannot_start, <<"ram_nif.so has version", _/binary>>}},
                 ram:restart_server()),
    ?assertEqual(stopped, ram_node:status()).

a_weak_cookie_is_no_secret_beyond_loopback(_) ->
    Long = 'ABCDEFGHIJKLMNOPQRST',
    Outside = {192, 0, 2, 1},
    {ok, Secret} = ram_config:default_secret(Long, Outside, []),
    ?assertEqual({ok, Secret}, ram_config:default_secret(Long, {127, 0, 0, 1}, ["inet_tls"])),
    ?assertMatch({ok, Other} when Other =/= Secret,
                 ram_config:default_secret(short, {127, 0, 0, 1}, [])),
    ?assertMatch({error, _}, ram_config:default_secret(short, Outside, [])),
    ?assertMatch({error, _}, ram_config:default_secret(Long, Outside, ["inet6_tls"])).

the_manuals_examples_run(_) ->
    Examples = [Code || Page <- ["README.md", "docs/embedding/beam.md"],
                        {ok, Text} <- [file:read_file(os:getenv("RAM_SOURCE_DIR") ++ "/" ++ Page)],
                        {match, Blocks} <- [re:run(Text, "```erlang\n(.*?)```",
                                                   [global, dotall, {capture, [1], list}])],
                        [Code] <- Blocks, re:run(Code, "ram(_ets)?:") =/= nomatch],
    ?assert(length(Examples) >= 5),
    lists:foreach(
      fun(Code) ->
          {ok, Tokens, _} = erl_scan:string(Code),
          {ok, Expressions} = erl_parse:parse_exprs(Tokens),
          {value, _, _} = erl_eval:exprs(Expressions, #{})
      end, Examples).

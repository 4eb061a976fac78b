%% Runs the code of docs/embedding/ets-and-mnesia.md as printed, on three VMs.
-module(ram_porting_SUITE).

-compile([export_all, nowarn_export_all]).

-include_lib("stdlib/include/assert.hrl").

-import(ram_test, [eventually/1, parallel/1]).
-import(ram_test_vm, [name/1, call/2, call/4, on_all/2]).

all() ->
    [the_application_moves_with_its_data, a_counter_stops_at_zero, the_other_calls_of_mnesia,
     the_limit_holds_on_all_nodes, a_token_expires_without_its_vm].

init_per_suite(Config) ->
    Vms = ram_test_vm:start_all([a, b, c], ram_test_vm:expect(3)),
    ram_test_vm:connect(Vms),
    Folder = proplists:get_value(priv_dir, Config),
    on_all(Vms, fun() -> ok = file:set_cwd(Folder), ram:start() end),
    ram_test_vm:await_members(Vms),
    [{vms, Vms} | Config].

end_per_suite(Config) ->
    ram_test_vm:stop(vms(Config)).

vms(Config) ->
    proplists:get_value(vms, Config).

block(Text) ->
    ram_test:code_block("embedding/ets-and-mnesia.md", Text).

load(Text, Config) ->
    File = filename:join(proplists:get_value(priv_dir, Config), "block.erl"),
    ok = file:write_file(File, block(Text)),
    {ok, Module, Beam} = compile:file(File, [binary, report, warnings_as_errors]),
    on_all(vms(Config), fun() -> {module, _} = code:load_binary(Module, File, Beam) end).

evaluate(Text, Vm) ->
    {ok, Tokens, _} = erl_scan:string(block(Text)),
    {ok, Expressions} = erl_parse:parse_exprs(Tokens),
    {value, _, _} = call(Vm, erl_eval, exprs, [Expressions, #{}]).

the_application_moves_with_its_data(Config) ->
    [A, B, C] = Vms = vms(Config),
    on_all(Vms, fun() -> application:set_env(mnesia, schema_location, ram), mnesia:start() end),
    {ok, _} = call(A, mnesia, change_config, [extra_db_nodes, name([B, C])]),
    load("mnesia:create_table", Config),
    [ok = call(Vm, accounts, start, []) || Vm <- Vms],
    use_accounts(old, Vms),
    evaluate("ram_ets:file2tab", A),
    Data = fun(Module) -> [lists:sort(Module:tab2list(Table)) || Table <- [user, session]] end,
    Old = call(A, fun() -> Data(ets) end),
    on_all(Vms, fun() -> logger:set_primary_config(level, none), mnesia:stop() end),
    load("ram_ets:new(user", Config),
    [ok = call(Vm, accounts, start, []) || Vm <- Vms],
    on_all(Vms, fun() -> [ram_test_index:await(Table) || Table <- [user, session]] end),
    ?assertEqual(Old, call(C, fun() -> Data(ram_ets) end)),
    ?assertEqual([{old, 3}], call(B, accounts, sessions, [{old, joe}])),
    ?assertEqual({error, taken}, call(C, accounts, sign_up, [other, {old, "joe@example.com"}])),
    use_accounts(new, Vms),
    evaluate("ram_ets:tab2file", B).

%% mnesia's dirty reads lag on the other nodes, so each follows a write on its own node.
use_accounts(Era, [A, B, C] = Vms) ->
    [Ada, Joe] = [{Era, Name} || Name <- [ada, joe]],
    ok = call(A, accounts, sign_up, [Ada, {Era, "ada@example.com"}]),
    ok = call(B, accounts, sign_up, [Joe, {Era, "joe@example.com"}]),
    Race = fun() -> accounts:sign_up(make_ref(), {Era, "eve@example.com"}) end,
    Results = lists:append(on_all(Vms, fun() -> parallel([Race, Race, Race]) end)),
    ?assertEqual([ok | lists:duplicate(8, {error, taken})], lists:sort(Results)),
    [ok = call(C, accounts, log_in, [Id, {Era, N}]) || {N, Id} <- lists:enumerate([Ada, Ada, Joe])],
    ?assertEqual({error, unknown_user}, call(B, accounts, log_in, [nobody, token])),
    ?assertEqual([{Era, 1}, {Era, 2}], lists:sort(call(C, accounts, sessions, [Ada]))),
    ok = call(A, accounts, log_out, [Ada]),
    ?assertEqual([[], [{Era, 3}]], [call(A, accounts, sessions, [Id]) || Id <- [Ada, Joe]]).

a_counter_stops_at_zero(Config) ->
    ?assertEqual([2, 0], call(hd(vms(Config)), fun() ->
        counter = ram_ets:new(counter, [named_table, {keypos, 2}]),
        [ram_ets:update_counter(counter, key, Operation, {counter, key, 0})
         || Operation <- [{3, 2}, {3, -5, 0, 0}]]
    end)).

the_other_calls_of_mnesia(Config) ->
    call(hd(vms(Config)), fun() ->
        item = ram_ets:new(item, [named_table, ordered_set, {keypos, 2}, {index, [3]}]),
        true = ram_ets:insert(item, [{item, Key, value} || Key <- [a, b, c]]),
        Keys = [{'_', [], [{element, 2, '$_'}]}],
        Read = fun() ->
            ?assertEqual([a, b, c], ram_ets:select(item, Keys)),
            {[a, b], Continuation} = ram_ets:select(item, Keys, 2),
            ?assertMatch({[c], _}, ram_ets:select(Continuation)),
            ?assertEqual([a, b, c, b], [ram_ets:first(item), ram_ets:next(item, a),
                                        ram_ets:last(item), ram_ets:prev(item, c)]),
            ?assertEqual([3, ordered_set, [3]],
                         [ram_ets:info(item, Item) || Item <- [size, type, index]])
        end,
        Read(),
        ram:transaction(Read),
        true = ram_ets:delete_all_objects(item),
        ?assertEqual('$end_of_table', ram_ets:first(item)),
        true = ram_ets:delete(item),
        ?assertEqual(undefined, ram_ets:info(item))
    end).

the_limit_holds_on_all_nodes(Config) ->
    load("-module(limiter)", Config),
    Results = on_all(vms(Config), fun() ->
        hits = ram_ets:new(hits, [named_table]),
        parallel(lists:duplicate(30, fun() -> limiter:admit(ada, 10) end))
    end),
    ?assertEqual(10, length([true || true <- lists:append(Results)])).

%% The last case, because it kills a VM.
a_token_expires_without_its_vm(Config) ->
    [A, B, _] = vms(Config),
    load("-module(tokens)", Config),
    tokens = call(A, ram_ets, new, [tokens, [named_table]]),
    [true = call(A, tokens, store, [Token, ada, 1000]) || Token <- [renewed, brief]],
    true = call(B, tokens, store, [renewed, ada, 3600000]),
    ram_test_vm:kill(A),
    eventually(fun() -> call(B, ram_ets, tab2list, [tokens]) =:= [{renewed, ada}] end).

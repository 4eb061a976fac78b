#!/usr/bin/env escript
%% Checks that C++ and Erlang give a key the same bytes. $RAM_SEED repeats a run.
%%
%%   escript compare_keys.escript EBIN RANDOM_KEYS

main([Ebin, Program]) ->
    true = code:add_patha(Ebin),
    Seed = os:getenv("RAM_SEED", integer_to_list(rand:uniform(1 bsl 32))),
    io:format("RAM_SEED=~s~n", [Seed]),
    Lines = string:lexemes(os:cmd("'" ++ Program ++ "' " ++ Seed), "\n"),
    8000 = length(Lines),
    lists:foreach(fun(Line) -> check(parse(Line)) end, Lines).

parse(Line) ->
    {ok, Tokens, _} = erl_scan:string(Line),
    {ok, Term} = erl_parse:parse_term(Tokens),
    Term.

check({key, Term, Bytes}) -> same(Term, Bytes, ram_key:encode(Term));
check({value, Term, Bytes}) -> same(Term, Bytes, ram_value:encode(Term)).

same(_, Bytes, Bytes) -> ok;
same(Term, Cpp, Erlang) -> error({different_bytes, Term, {cpp, Cpp}, {erlang, Erlang}}).

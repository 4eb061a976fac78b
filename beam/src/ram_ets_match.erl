%% @private
%% @doc Runs a match specification on a large object.
%%
%% `ets:match_spec_run/2' copies its result without yielding. So here it only decides whether a
%% clause matches, and computes numbers and booleans. The result shares its parts with the object.
-module(ram_ets_match).

-export([run/2, variable/1]).

%% @doc Requires a valid specification.
-spec run(tuple(), ets:match_spec()) -> [term()].
run(_, []) ->
    [];
run(Object, [{Head, Guards, Body} | Clauses]) ->
    case run_clause(Object, {Head, Guards, [true]}) of
        [] -> run(Object, Clauses);
        [true] -> [evaluate(lists:last(Body), {Object, Head, bind(Head, Object, #{})})]
    end.

run_clause(Object, Clause) ->
    ets:match_spec_run([Object], ets:match_spec_compile([Clause])).

%% The term is known to match the pattern.
bind(Atom, Term, Bindings) when is_atom(Atom) ->
    case variable(Atom) of
        none -> Bindings;
        Number -> Bindings#{Number => Term}
    end;
bind([Pattern | Patterns], [Head | Tail], Bindings) ->
    bind(Patterns, Tail, bind(Pattern, Head, Bindings));
bind(Pattern, Tuple, Bindings) when is_tuple(Pattern) ->
    bind(tuple_to_list(Pattern), tuple_to_list(Tuple), Bindings);
bind(Pattern, Map, Bindings) when is_map(Pattern) ->
    maps:fold(fun(Key, Each, In) -> bind(Each, map_get(Key, Map), In) end, Bindings, Pattern);
bind(_, _, Bindings) ->
    Bindings.

%% @doc The number of a variable such as `'$1''.
-spec variable(atom()) -> non_neg_integer() | none.
variable(Atom) ->
    case atom_to_list(Atom) of
        "$0" -> 0;
        [$$ | [First | _] = Digits] when First >= $1, First =< $9 ->
            case string:to_integer(Digits) of
                {Number, []} -> Number;
                _ -> none
            end;
        _ -> none
    end.

evaluate('$_', {Object, _, _}) ->
    Object;
evaluate('$$', {_, _, Bindings}) ->
    [Term || {_, Term} <- lists:keysort(1, maps:to_list(Bindings))];
evaluate(Atom, {_, _, Bindings}) when is_atom(Atom) ->
    maps:get(variable(Atom), Bindings, Atom);
evaluate([Head | Tail], Match) ->
    [evaluate(Head, Match) | evaluate(Tail, Match)];
evaluate(Map, Match) when is_map(Map) ->
    maps:from_list([{evaluate(Key, Match), evaluate(Value, Match)}
                    || {Key, Value} <- maps:to_list(Map)]);
evaluate({const, Term}, _) ->
    Term;
evaluate({Tuple}, Match) when is_tuple(Tuple) ->
    list_to_tuple(evaluate(tuple_to_list(Tuple), Match));
evaluate(Call, {Object, Head, _} = Match) when is_tuple(Call) ->
    [Function | Arguments] = tuple_to_list(Call),
    %% These return an argument, or a part of one.
    case lists:member(Function, [element, hd, tl, map_get, min, max]) of
        true ->
            try
                apply(erlang, Function, evaluate(Arguments, Match))
            catch
                error:_ -> 'EXIT'
            end;
        false ->
            hd(run_clause(Object, {Head, [], [Call]}))
    end;
evaluate(Constant, _) ->
    Constant.

%% Random objects, damaged rows, and match specifications that nearly match a given object. Small
%% alphabets put many rows on both sides of each test.
-module(ram_test_rows).

-export([object/1, foreign_row/1, spec/1]).

-import(ram_test, [pick/1]).

object(KeyPosition) ->
    Fields = [field() || _ <- lists:seq(1, pick([1, 1, 1, 2, 3, 5]))],
    {Before, After} = lists:split(KeyPosition - 1, Fields),
    list_to_tuple(Before ++ [key() | After]).

key() ->
    N = rand:uniform(5000),
    pick([N, N, -N, float(N), N + 0.5, N bsl 50, integer_to_binary(N), <<0, N:16>>, leaf(),
          list_to_atom([$k | integer_to_list(N rem 300)]), {leaf(), N}, {leaf(), N}, {N, leaf()},
          {N, {leaf(), leaf()}, leaf()}, {{{{{N}}}}}, {field(), N}]).

field() ->
    case rand:uniform(12) of
        N when N =< 2 -> {leaf(), leaf()};
        3 -> {field(), {field(), leaf()}, leaf()};
        4 -> pick([[leaf(), leaf()], "text", #{leaf() => leaf()}, {}, ram_test:term(2)]);
        5 -> pick([self(), make_ref(), <<0:9000>>, lists:seq(250, 520), hd(erlang:ports()),
                   fun lists:sum/1, <<1:1>>, 1 bsl 3000]);
        _ -> leaf()
    end.

leaf() ->
    case rand:uniform(10) of
        N when N =< 3 -> rand:uniform(5) - 2;
        4 -> pick([1, -1]) * ((1 bsl pick([8, 31, 32, 40, 53, 59, 63, 64])) + rand:uniform(3) - 2);
        5 -> pick([1.0, 2.0, 1.5, float(1 bsl 53)]);
        N when N =< 7 -> pick([a, a, b, '', 'é', 'Ã©', 'α', '$x', long_name_1_of_an_atom,
                               long_name_2_of_an_atom]);
        _ -> pick([<<>>, <<"a">>, <<"a">>, <<"1">>, <<"01">>, <<0, 1>>, <<130>>, <<131, 97, 1>>])
    end.

%% What another client could make of a stored row. Returns the key and the value as bytes.
foreign_row({Key, Value}) ->
    case rand:uniform(10) of
        N when N =< 4 -> {Key, damage(Value)};
        N when N =< 6 -> {damage(Key), Value};
        7 -> {<<Key/binary, (rand:uniform(12) + 1):16>>, Value};  % may turn an integer into a float
        8 -> {Key, <<(pick([<<>>, <<130>>]))/binary, (term_to_binary(leaf()))/binary,
                     (pick([<<>>, <<0>>]))/binary>>};
        9 -> {Key, pick([<<"-0">>, <<"9223372036854775808">>, <<"-9223372036854775808">>, <<"-">>,
                         <<"1 ">>, <<131, 110, 2, 0, 1, 0>>, <<131, 110, 1, 2, 1>>,
                         <<131, 70, -1:64>>, <<131, 115, 1, $a>>, <<131, 118, 1:16, $a>>,
                         <<131, 119, 1, 233>>, <<131, 77, 1:32, 8, $a>>])};
        10 -> Options = pick([[compressed], [{minor_version, 0}], [{minor_version, 2}]]),
              {Key, <<(pick([<<>>, <<130>>]))/binary, (term_to_binary(object(1), Options))/binary>>}
    end.

damage(Bytes) ->
    {Before, After} = split_binary(Bytes, rand:uniform(byte_size(Bytes) + 1) - 1),
    Byte = pick([0, 1, 2, 97, 104, 130, 131, 255, rand:uniform(255)]),
    case {rand:uniform(4), After} of
        {1, _} -> Before;
        {2, _} -> <<Bytes/binary, Byte>>;
        {3, <<_, Rest/binary>>} -> <<Before/binary, Byte, Rest/binary>>;
        _ -> <<Before/binary, Byte, After/binary>>
    end.

%% `Object' returns an object of the table.
spec(Object) ->
    [clause(Object()) || _ <- lists:seq(1, clauses(rand:uniform(100)))].

clauses(100) -> 17;
clauses(Percent) when Percent > 80 -> pick([2, 3]);
clauses(_) -> 1.

clause(Object) ->
    {Head, Bound} = elements(Object, []),
    {Head, [guard(Bound) || Bound =/= [], _ <- lists:seq(1, pick([0, 1, 1, 1, 1, 2]))],
     [pick(['$_', '$$', true])]}.

%% Also returns the variables, each with the term that it replaces.
elements(Tuple, Bound) ->
    {Patterns, More} = lists:mapfoldl(fun pattern/2, Bound, tuple_to_list(Tuple)),
    {list_to_tuple(Patterns), More}.

pattern(Term, Bound) ->
    case rand:uniform(10) of
        N when N =< 6, is_tuple(Term) ->
            elements(Term, Bound);
        N when N =< 3 ->
            {case ram_key:is_bound(Term) of true -> Term; false -> '_' end, Bound};
        N when N =< 7 ->
            Variable = list_to_atom([$$ | integer_to_list(length(Bound))]),
            {Variable, [{Variable, Term} | Bound]};
        _ ->
            {'_', Bound}
    end.

guard(Bound) ->
    {Variable, Term} = pick(Bound ++ [Each || {_, N} = Each <- Bound, is_integer(N), _ <- [1, 2]]),
    Operator = pick(['<', '=<', '>', '>=', '==', '=:=', '==', '=:=', '/=', '=/=']),
    case rand:uniform(12) of
        N when N =< 2 ->
            {pick(['andalso', 'and', 'orelse', 'or', 'xor']), guard(Bound), guard(Bound)};
        3 -> pick([{'not', guard(Bound)}, {Operator, Variable, element(1, pick(Bound))},
                   {Operator, Variable, pick(['$_', '$$', '_', {const, '$0'}])}]);
        N when N =< 6 -> {Operator, constant(Term), Variable};
        _ -> {Operator, Variable, constant(Term)}
    end.

constant(Term) ->
    Near =
        case is_number(Term) andalso abs(Term) < 1 bsl 70 of
            true -> pick([trunc(Term) + rand:uniform(3) - 2, trunc(Term), float(Term)]);
            false -> pick([Term, leaf(), rand:uniform(5) - 2])
        end,
    pick([{const, Near} | [Near || is_number(Near) orelse is_binary(Near) orelse Near =:= a]]).

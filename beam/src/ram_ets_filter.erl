%% @private
%% @doc Derives from a match specification tests that every matching object passes. The NIF runs
%% them on the stored bytes (beam/c_src/row_filter.h), so most other rows are never decoded.
-module(ram_ets_filter).

-export([new/1, of_true/1]).
-export_type([t/0]).

-include("ram.hrl").

%% These bound the work of the NIF for one row.
-define(CLAUSES_MAX, 16).
-define(TESTS_MAX, 8).
-define(PATH_MAX, 4).
-define(BINARY_BYTES_MAX, 1024).

%% A `clause()' for each clause of the specification. `{}' keeps all rows.
-type t() :: tuple().
%% The size of the head, and a tuple of `test()'.
-type clause() :: {non_neg_integer(), tuple()}.
%% A path has a byte for each position in nested tuples. `equal' is `=='.
-type test() :: {Path :: binary(), equal, integer() | binary() | {AtomName :: binary()}}
              | {Path :: binary(), at_least | at_most, integer()}.

%% @doc Requires a valid specification.
-spec new(ets:match_spec()) -> t().
new(Spec) when length(Spec) =< ?CLAUSES_MAX ->
    Clauses = [clause(Head, Guards) || {Head, Guards, _} <- Spec],
    case lists:keymember({}, 2, Clauses) of
        true -> {};
        false -> list_to_tuple(Clauses)
    end;
new(_) ->
    {}.

%% @doc The same for the objects whose result is `true'. For those, a body is one more guard.
-spec of_true(ets:match_spec()) -> t().
of_true(Spec) ->
    new([{Head, [Result | Guards], Body} || {Head, Guards, Body} <- Spec,
                                            Result <- [lists:last(Body)], Result =/= false]).

-spec clause(ets:match_pattern(), [term()]) -> clause().
clause(Head, Guards) when tuple_size(Head) < 256 ->
    Leaves = leaves(Head, [], []),
    Literals = [Test || {Leaf, Path} <- Leaves, is_literal(Leaf),
                        Test <- compare('=:=', Leaf, Path)],
    Tests = [Test || Guard <- Guards, Test <- guard(Guard, Leaves)] ++ Literals,
    {tuple_size(Head), list_to_tuple(lists:sublist(Tests, ?TESTS_MAX))};
clause(_, _) ->
    {0, {}}.

%% The last position comes first, because the name of a record rules out the least.
leaves('_', _, Leaves) ->
    Leaves;
leaves(Tuple, Reversed, Leaves) when tuple_size(Tuple) < 256, length(Reversed) < ?PATH_MAX ->
    Add = fun(Position, In) -> leaves(element(Position, Tuple), [Position | Reversed], In) end,
    lists:foldl(Add, Leaves, lists:seq(1, tuple_size(Tuple)));
leaves(Leaf, Reversed, Leaves) ->
    [{Leaf, list_to_binary(lists:reverse(Reversed))} | Leaves].

%% Whether it stands for itself, both in a head and in a guard.
is_literal(Atom) when is_atom(Atom) -> ram_key:is_bound(Atom);
is_literal(Other) -> is_integer(Other) orelse is_binary(Other).

-spec guard(term(), [{term(), binary()}]) -> [test()].
guard(All, Leaves) when element(1, All) =:= 'andalso'; element(1, All) =:= 'and' ->
    [Test || Guard <- tl(tuple_to_list(All)), Test <- guard(Guard, Leaves)];
guard({Operator, Left, Right}, Leaves) ->
    comparison(Operator, Left, Right, Leaves) ++
        comparison(mirrored(Operator), Right, Left, Leaves);
guard(_, _) ->
    [].

mirrored('<') -> '>';
mirrored('>') -> '<';
mirrored('=<') -> '>=';
mirrored('>=') -> '=<';
mirrored(Other) -> Other.

comparison(Operator, Variable, Operand, Leaves) ->
    [Test || is_atom(Variable), ram_ets_match:variable(Variable) =/= none,
             {_, Path} <- [lists:keyfind(Variable, 1, Leaves)], Constant <- constant(Operand),
             Test <- compare(Operator, Constant, Path)].

constant({const, Term}) -> [Term];
constant(Operand) -> [Operand || is_literal(Operand)].

compare(Operator, Constant, Path) when Operator =:= '=:='; Operator =:= '==' ->
    [{Path, equal, Comparable} || Comparable <- comparable(Constant)];
compare('<', Bound, Path) when is_integer(Bound) -> compare('=<', Bound - 1, Path);
compare('>', Bound, Path) when is_integer(Bound) -> compare('>=', Bound + 1, Path);
compare('=<', Bound, Path) when ?IS_INT64(Bound) -> [{Path, at_most, Bound}];
compare('>=', Bound, Path) when ?IS_INT64(Bound) -> [{Path, at_least, Bound}];
compare(_, _, _) -> [].

comparable(Integer) when ?IS_INT64(Integer) ->
    [Integer];
comparable(Binary) when is_binary(Binary), byte_size(Binary) =< ?BINARY_BYTES_MAX ->
    [Binary];
%% Only an ASCII name has the same bytes in every encoding.
comparable(Atom) when is_atom(Atom) ->
    [{atom_to_binary(Atom)} || lists:all(fun(Char) -> Char < 128 end, atom_to_list(Atom))];
comparable(_) ->
    [].

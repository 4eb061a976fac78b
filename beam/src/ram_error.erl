%% @private
%% @doc Raises ram's errors, with an explanation that the shell and the logger print (EEP 54).
-module(ram_error).

-export([raise/2, badarg/1, badarg/2, check_fun/2, timeout/1, format_error/2]).

%% How much of a bad argument is printed.
-define(DEPTH_MAX, 4).
-define(ELEMENTS_MAX, 8).
-define(INTEGER_MAX, (1 bsl 256)).

-spec raise(ram:error(), unicode:chardata()) -> no_return().
raise(Reason, Text) ->
    Cause = unicode:characters_to_binary(Text),
    erlang:error(Reason, none, [{error_info, #{module => ?MODULE, cause => Cause}}]).

-spec badarg(unicode:chardata()) -> no_return().
badarg(Text) ->
    raise(badarg, Text).

-spec badarg(unicode:chardata(), Culprit :: term()) -> no_return().
badarg(Text, Culprit) ->
    Printed = io_lib:format("~0tP", [abridge(Culprit, ?DEPTH_MAX), 10], [{chars_limit, 200}]),
    raise(badarg, [Text, ": ", Printed]).

-spec check_fun(term(), 0 | 1) -> ok.
check_fun(Fun, Arity) when is_function(Fun, Arity) -> ok;
check_fun(Other, 0) -> badarg("not a fun without arguments", Other);
check_fun(Other, 1) -> badarg("not a fun of one argument", Other).

%% `io_lib' converts an integer in full before it cuts the text, which can take hours.
abridge(Integer, _) when is_integer(Integer),
                         (Integer > ?INTEGER_MAX orelse Integer < -?INTEGER_MAX) ->
    huge_integer;
abridge(Term, 0) when is_list(Term); is_tuple(Term); is_map(Term) ->
    '...';
abridge(List, Depth) when is_list(List) ->
    case io_lib:printable_list(List) of
        true -> List;
        false -> abridge_list(List, ?ELEMENTS_MAX, Depth - 1)
    end;
abridge(Tuple, Depth) when is_tuple(Tuple) ->
    First = [element(I, Tuple) || I <- lists:seq(1, min(tuple_size(Tuple), ?ELEMENTS_MAX + 1))],
    list_to_tuple(abridge_list(First, ?ELEMENTS_MAX, Depth - 1));
abridge(Map, _) when map_size(Map) > ?ELEMENTS_MAX ->
    #{'...' => '...'};
abridge(Map, Depth) when is_map(Map) ->
    maps:from_list([{abridge(Key, Depth - 1), abridge(Value, Depth - 1)}
                    || {Key, Value} <- maps:to_list(Map)]);
abridge(Leaf, _) ->
    Leaf.

abridge_list([], _, _) -> [];
abridge_list([_ | _], 0, _) -> ['...'];
abridge_list([Head | Tail], Room, Depth) ->
    [abridge(Head, Depth) | abridge_list(Tail, Room - 1, Depth)];
abridge_list(ImproperTail, _, Depth) -> abridge(ImproperTail, Depth).

-spec timeout(unicode:chardata()) -> no_return().
timeout(Text) ->
    raise({timeout, {ram, node()}}, Text).

-spec format_error(term(), erlang:stacktrace()) -> #{general => unicode:chardata()}.
format_error(_Reason, [{_Module, _Function, _Arguments, Info} | _]) ->
    #{cause := Cause} = proplists:get_value(error_info, Info),
    #{general => Cause}.

%% @private
%% @doc Raises ram's errors, with an explanation that the shell and the logger print (EEP 54).
-module(ram_error).

-export([raise/2, badarg/1, badarg/2, timeout/1, format_error/2]).

-spec raise(ram:error(), unicode:chardata()) -> no_return().
raise(Reason, Text) ->
    Cause = unicode:characters_to_binary(Text),
    erlang:error(Reason, none, [{error_info, #{module => ?MODULE, cause => Cause}}]).

-spec badarg(unicode:chardata()) -> no_return().
badarg(Text) ->
    raise(badarg, Text).

-spec badarg(unicode:chardata(), Culprit :: term()) -> no_return().
badarg(Text, Culprit) ->
    raise(badarg, [Text, ": ", io_lib:format("~0tP", [Culprit, 10], [{chars_limit, 200}])]).

-spec timeout(unicode:chardata()) -> no_return().
timeout(Text) ->
    raise({timeout, {ram, node()}}, Text).

-spec format_error(term(), erlang:stacktrace()) -> #{general => unicode:chardata()}.
format_error(_Reason, [{_Module, _Function, _Arguments, Info} | _]) ->
    #{cause := Cause} = proplists:get_value(error_info, Info),
    #{general => Cause}.

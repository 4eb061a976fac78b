%% @private
%% @doc Emits events through the library `telemetry'. This server runs only if that library is
%% there when the application starts, and polls the node's status.
-module(ram_telemetry).
-behaviour(gen_server).

-export([start_link/0, emit/3, report/3, reraise/4, table/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-include("ram.hrl").

%% The state, leader and voters that were last reported, and when the numbers are due.
-type state() :: {#{atom() => term()}, ram_deadline:t()}.

-define(POLL_MS, 250).
-define(STATUS_MS, 10000).

-spec start_link() -> gen_server:start_ret().
start_link() ->
    Library = code:ensure_loaded(telemetry),
    persistent_term:put(?MODULE, Library),
    case Library of
        {module, _} -> gen_server:start_link({local, ?MODULE}, ?MODULE, [], []);
        {error, _} -> ignore
    end.

-spec emit([atom()], map(), map()) -> ok.
emit(Event, Measurements, Metadata) ->
    case persistent_term:get(?MODULE, none) of
        {module, Library} -> _ = Library:execute([ram | Event], Measurements, Metadata), ok;
        _ -> ok
    end.

%% @doc Reports an error if it is ram's own, and marks it, so that enclosing calls do not.
-spec reraise(atom(), Options :: term(), Reason :: term(), erlang:stacktrace()) -> no_return().
reraise(Call, Options, Reason, [{ram_error, raise, Arity, Info} | Callers] = Stack) ->
    case proplists:get_value(error_info, Info) of
        #{} = Error when not is_map_key(call, Error) ->
            report(Call, Options, Reason),
            Marked = lists:keystore(error_info, 1, Info, {error_info, Error#{call => Call}}),
            erlang:raise(error, Reason, [{ram_error, raise, Arity, Marked} | Callers]);
        _ ->
            erlang:raise(error, Reason, Stack)
    end;
reraise(_, _, Reason, Stack) ->
    erlang:raise(error, Reason, Stack).

%% @doc Emits one of ram's errors. Reporters turn tags into strings, so no tag is a tuple.
-spec report(atom(), Options :: term(), ram:error()) -> ok.
report(Call, Options, Error) ->
    emit([call, exception], #{count => 1},
         #{call => Call, table => table(Options), reason => reason(Error), error => Error}).

reason({not_applied, Why}) -> Why;
reason({timeout, _}) -> timeout;
reason(Atom) -> Atom.

%% @doc The tag for the table in a call's options.
-spec table(Options :: term()) -> atom() | binary().
table(#{table := {raw, Name}}) -> table(#{table => Name});
table(#{table := Name}) when is_atom(Name); is_binary(Name) -> Name;
table(#{table := _}) -> undefined;
table(#{}) -> ?DEFAULT_TABLE;
table(_) -> undefined.

-spec init([]) -> {ok, state()}.
init([]) ->
    _ = erlang:send_after(?POLL_MS, self(), poll),
    {ok, {#{state => stopped, leader => undefined, voters => []}, ram_deadline:in(0)}}.

-spec handle_call(term(), gen_server:from(), state()) -> {reply, ignored, state()}.
handle_call(_, _From, State) ->
    {reply, ignored, State}.

-spec handle_cast(term(), state()) -> {noreply, state()}.
handle_cast(_, State) ->
    {noreply, State}.

-spec handle_info(term(), state()) -> {noreply, state()}.
handle_info(poll, {View, Due} = State) ->
    _ = erlang:send_after(?POLL_MS, self(), poll),
    try ram_admin:status() of
        Status -> {noreply, {report_change(Status, View), report_numbers(Status, Due)}}
    catch
        error:{not_applied, overloaded} -> {noreply, State}
    end;
handle_info(_, State) ->
    {noreply, State}.

report_change(Status, #{state := Old} = Before) ->
    View = maps:with([state, leader, voters], Status),
    _ = View =/= Before andalso emit([state, changed], #{count => 1}, View#{old_state => Old}),
    View.

report_numbers(#{state := NodeState} = Status, Due) ->
    case NodeState =/= stopped andalso ram_deadline:passed(Due) of
        true ->
            Numbers = maps:filter(fun(_, Value) -> is_integer(Value) end, Status),
            emit([status], Numbers, #{state => NodeState}),
            ram_deadline:in(?STATUS_MS);
        false ->
            Due
    end.

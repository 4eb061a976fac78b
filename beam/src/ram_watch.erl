%% @private
%% @doc Watches. Each has a relay process, which holds the node's watch, decodes its changes, and
%% ends it when the subscriber exits or falls too far behind.
%%
%% A purge of a module kills the processes that are running it. So an idle relay hibernates, and
%% each relay has a guard, also hibernating, which tells the subscriber if the relay is killed.
-module(ram_watch).

-export([create_table/0, start/2, stop/1, retry/4]).
%% Where the two processes wake up.
-export([relay/1, guard/2]).

-include("ram.hrl").

-record(relay, {
    subscriber :: pid(),
    ref :: reference(),
    key :: binary() | all,
    options :: ram_options:t(),
    %% The node's watch lasts as long as this term.
    watch :: reference()
}).

-define(RELAYS, ram_watches).

-spec create_table() -> ok.
create_table() ->
    ?RELAYS = ets:new(?RELAYS, [named_table, public]),
    ok.

-spec start(binary() | all, ram_options:t()) -> {ok, reference()}.
start(Key, Options) ->
    Subscriber = self(),
    Ref = make_ref(),
    {_, Monitor} = spawn_monitor(fun() -> init(Subscriber, Ref, Key, Options) end),
    receive
        {Ref, started} ->
            demonitor(Monitor, [flush]),
            {ok, Ref};
        {'DOWN', Monitor, _, _, {failed, Reason, Stack}} ->
            erlang:raise(error, Reason, Stack);
        {'DOWN', Monitor, _, _, Reason} ->
            exit(Reason)
    end.

%% @doc The relay is killed, because it may have a long queue. Its guard goes first.
-spec stop(reference()) -> ok.
stop(Ref) when is_reference(Ref) ->
    lists:foreach(fun({_, Guard, Relay}) -> kill(Guard), kill(Relay) end, forget(Ref)),
    flush(Ref);
stop(Other) ->
    ram_error:badarg("not the reference of a watch", Other).

%% @doc Calls `Try', and again after each change of one of the keys, for as long as it returns
%% `taken'. The deadline ends the wait, and so does the `DOWN' message of `Monitor'.
-spec retry(fun(() -> Result), [{binary(), binary()}], reference() | none, ram_deadline:t()) ->
    Result | taken.
retry(Try, Keys, Monitor, Deadline) ->
    case {Try(), ram_deadline:passed(Deadline)} of
        {taken, false} ->
            %% The watches start before the next try, so no change is missed.
            case watching(Keys, #{}, fun(Refs) -> try_watched(Try, Refs, Monitor, Deadline) end) of
                watch_ended -> retry(Try, Keys, Monitor, Deadline);
                Result -> Result
            end;
        {Result, _} ->
            Result
    end.

%% The caller's other messages must not end these watches.
watching([], Refs, Fun) ->
    Fun(Refs);
watching([{Table, Key} | Keys], Refs, Fun) ->
    {ok, Ref} = start(Key, #options{table = Table, raw = true, max_queue = 1 bsl 58}),
    try watching(Keys, Refs#{Ref => true}, Fun) after stop(Ref) end.

try_watched(Try, Refs, Monitor, Deadline) ->
    case {Try(), ram_deadline:left(Deadline)} of
        {taken, Left} when Left > 0 ->
            receive
                {ram, Ref, {ended, _}} when is_map_key(Ref, Refs) -> watch_ended;
                {ram, Ref, _} when is_map_key(Ref, Refs) ->
                    try_watched(Try, Refs, Monitor, Deadline);
                {'DOWN', Monitor, _, _, _} -> taken
            after Left -> taken
            end;
        {Result, _} ->
            Result
    end.

kill(Pid) ->
    Monitor = monitor(process, Pid),
    exit(Pid, kill),
    receive
        {'DOWN', Monitor, _, _, _} -> ok
    end.

flush(Ref) ->
    receive
        {ram, Ref, _} -> flush(Ref)
    after 0 -> ok
    end.

%% The table goes with the application, and relays outlive that by a moment.
forget(Ref) ->
    try
        ets:take(?RELAYS, Ref)
    catch
        error:badarg -> []
    end.

init(Subscriber, Ref, Key, #options{table = Table, timeout = Timeout} = Options) ->
    _ = monitor(process, Subscriber),
    Deadline = ram_bootstrap_delay:deadline(Timeout),
    try ram_node:watch(Table, Key, Options#options.barrier, Deadline) of
        Watch ->
            true = ets:insert(?RELAYS, {Ref, start_guard(Subscriber, Ref), self()}),
            Subscriber ! {Ref, started},
            relay(#relay{subscriber = Subscriber, ref = Ref, key = Key,
                         options = Options#options{barrier = none}, watch = Watch})
    catch
        error:Reason:Stack -> exit({failed, Reason, Stack})
    end.

start_guard(Subscriber, Ref) ->
    Relay = self(),
    Guard =
        spawn(fun() ->
            _ = monitor(process, Relay),
            Relay ! {Ref, guarded},
            erlang:hibernate(?MODULE, guard, [Subscriber, Ref])
        end),
    receive
        {Ref, guarded} -> Guard
    end.

%% The row goes last, so that stop/1 finds this process for as long as it may send.
-spec guard(pid(), reference()) -> ok.
guard(Subscriber, Ref) ->
    receive
        {'DOWN', _, _, _, normal} -> ok;
        {'DOWN', _, _, _, _} -> Subscriber ! {ram, Ref, {ended, unavailable}}, ok
    end,
    _ = forget(Ref),
    ok.

-spec relay(#relay{}) -> ok.
relay(Relay) ->
    receive
        {change, Cause, Key, Value} ->
            case {is_overloaded(Relay), Cause =:= put andalso is_bag_row(Value, Relay)} of
                {true, _} ->
                    send({ended, overloaded}, Relay);
                {_, true} ->
                    send({ended, unavailable}, Relay);
                _ ->
                    send(event(Cause, Key, Value, Relay), Relay),
                    ?MODULE:relay(Relay)
            end;
        {error, overloaded, _} ->
            send({ended, overloaded}, Relay);
        {error, _, _} ->
            send({ended, unavailable}, Relay);
        {'DOWN', _, _, _, _} ->
            ok
    after 0 ->
        erlang:hibernate(?MODULE, relay, [Relay])
    end.

%% The table has become a bag since the watch began. By now it may be another table again, so the
%% catalog cannot tell.
is_bag_row(Value, #relay{options = #options{raw = Raw}}) ->
    not Raw andalso ram_value:is_bag(Value) andalso
        try ram_value:decode_bag(Value) of _ -> true catch error:badarg -> false end.

is_overloaded(#relay{subscriber = Subscriber, options = #options{max_queue = Max}}) ->
    queue_length(Subscriber) + queue_length(self()) >= Max.

queue_length(Pid) ->
    case process_info(Pid, message_queue_len) of
        {_, Length} -> Length;
        undefined -> 0
    end.

event(cleared, _, _, #relay{key = all}) ->
    cleared;
event(cleared, _, _, #relay{key = Key, options = Options}) ->
    {delete, ram_options:decode_key(Key, Options), cleared};
event(put, Key, Value, #relay{options = Options}) ->
    {put, ram_options:decode_key(Key, Options), ram_options:decode_value(Value, Options)};
event(edited, Key, _, #relay{options = Options}) ->
    {edited, ram_options:decode_key(Key, Options)};
event(Cause, Key, _, #relay{options = Options}) ->
    {delete, ram_options:decode_key(Key, Options), Cause}.

send(Event, #relay{subscriber = Subscriber, ref = Ref}) ->
    ram_cost:send(Subscriber, {ram, Ref, Event}).

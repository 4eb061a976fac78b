%% @private
%% @doc Ends a supervision tree that has lost its name, before another node can take that name.
%%
%% The tree is found without asking its processes, because any of them may be busy.
-module(ram_tree).

-export([is_supervisor/1, stop/2]).

-spec is_supervisor(pid()) -> boolean().
is_supervisor(Pid) ->
    lists:member(element(1, proc_lib:translate_initial_call(Pid)), [supervisor, supervisor_bridge]).

%% @doc Asks the supervisor to shut down, and kills what is left of its tree after the notice.
-spec stop(pid(), Reason :: term()) -> ok.
stop(Supervisor, Reason) ->
    Deadline = ram_deadline:in(ram_config:loss_notice()),
    Before = tree(Supervisor),
    Monitor = monitor(process, Supervisor),
    _ = spawn(fun() -> try sys:terminate(Supervisor, Reason) catch exit:_ -> ok end end),
    receive
        {'DOWN', Monitor, _, _, _} -> true
    after ram_deadline:left(Deadline) -> demonitor(Monitor, [flush])
    end,
    lists:foreach(fun kill/1, Before).

%% Parents go first, so that they restart nothing.
kill(Root) ->
    lists:foreach(fun(Pid) -> exit(Pid, kill) end, tree(Root)).

tree(Pid) ->
    [Pid | lists:flatmap(fun tree/1, children(Pid))].

%% A supervisor may replace the link with a monitor while it shuts a child down.
children(Parent) ->
    case process_info(Parent, [links, monitors]) of
        [{links, Links}, {monitors, Monitors}] ->
            Stopping = [Pid || is_supervisor(Parent), {process, Pid} <- Monitors],
            [Pid || Pid <- lists:usort(Links ++ Stopping), is_pid(Pid), node(Pid) =:= node(),
                    Pid =/= self(), process_info(Pid, parent) =:= {parent, Parent}];
        undefined ->
            []
    end.

%% Pauses a process inside ram's code, so that a test can force a rare interleaving.
-module(ram_test_pause).

-export([with_pauses/2, pause_call/1, resume/1]).
%% For the changed module.
-export([on_call/0]).

%% While `Fun' runs, `pause_call/1' can pause calls of the function. This reloads the module, so no
%% process may be in its code before or after `Fun'.
with_pauses({Module, Name, Arity}, Fun) ->
    {Module, Original, File} = code:get_object_code(Module),
    {ok, {_, [{abstract_code, {_, Forms}}]}} = beam_lib:chunks(Original, [abstract_code]),
    {ok, Module, Changed} = compile:forms([add_hook(Form, Name, Arity) || Form <- Forms]),
    pause_call(none),
    load(Module, File, Changed),
    try Fun() after load(Module, File, Original) end.

%% The process that makes the `Nth' call from now on sends `{paused, Pid}' to the caller, and waits
%% for `resume/1'.
pause_call(Nth) ->
    persistent_term:put(?MODULE, {self(), Nth, atomics:new(1, [])}).

resume(Pid) ->
    Pid ! {?MODULE, resume}.

on_call() ->
    {Test, Nth, Calls} = persistent_term:get(?MODULE),
    atomics:add_get(Calls, 1, 1) =:= Nth andalso begin
        Test ! {paused, self()},
        receive {?MODULE, resume} -> true end
    end.

add_hook({function, At, Name, Arity, Clauses}, Name, Arity) ->
    Hook = {call, At, {remote, At, {atom, At, ?MODULE}, {atom, At, on_call}}, []},
    Add = fun({clause, Anno, Head, When, Body}) -> {clause, Anno, Head, When, [Hook | Body]} end,
    {function, At, Name, Arity, lists:map(Add, Clauses)};
add_hook(Form, _, _) ->
    Form.

load(Module, File, Code) ->
    code:purge(Module),
    {module, Module} = code:load_binary(Module, File, Code).

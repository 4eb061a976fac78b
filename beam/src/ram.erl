%% @doc A consistent, replicated in-memory key-value store.
%%
%% Every node holds all the data. Reads and writes are linearizable: a call sees every write that
%% returned before it began, on whichever node. A read normally comes from local memory, and a
%% write waits for a majority. With the setting `data_dir', the data also survives a restart of
%% all nodes. docs/embedding/beam.md is the guide.
%%
%% ```
%% ok = ram:start_cluster([node() | nodes()]),
%% ok = ram:put({user, 42}, #{name => <<"Ada">>}),
%% #{name := <<"Ada">>} = ram:get({user, 42}).
%% '''
%%
%% Calls on keys take {@link options()} as a last argument, and raise an {@link error()}.
%% The module is also a process registry: `{via, ram, Name}'.
-module(ram).

-export([start/0, stop/0, start_cluster/1, stop_cluster/1, add_node/1, remove_node/1,
         restart_server/0, nodes/0, subcluster_nodes/0, await/1, status/0, recover/0, recover/1]).
-export([get/1, get/2, get/3, fetch/1, fetch/2, put/2, put/3, put_new/2, put_new/3, delete/1,
         delete/2, take/1, take/2, incr/2, incr/3, update/3, update/4]).
-export([get_and_update/3, get_and_update/4, get_or_store/2, get_or_store/3, expire/2, expire/3,
         ttl/1, ttl/2, scan/2, size/1, clear/1]).
-export([transaction/1, transaction/2, is_transaction/0]).
-export([watch/1, watch/2, watch_table/1, watch_table/2, unwatch/1]).
-export([register_name/2, unregister_name/1, whereis_name/1, registered_names/0, send/2,
         with_lock/2, with_lock/3]).
-export_type([key/0, value/0, table/0, options/0, error/0, event/0, status/0, fencing_token/0,
              ttl/0, cursor/0]).

-compile({no_auto_import, [get/1, put/2, nodes/0, size/1]}).

-include("ram.hrl").

-type key() :: term().
%% Any term without a local fun or a native record, nested at most 100 deep, of at most 65,535 bytes
%% when encoded. Keys are compared with `=:=', but `-0.0' is `0.0'.

-type value() :: term().
%% Any term of at most 16 MiB when encoded.

-type table() :: atom() | binary() | {raw, atom() | binary()}.
%% A table exists as soon as it is written to. `users' and `<<"users">>' are the same table. With
%% `raw', keys and values are binaries and are not converted.

-type ttl() :: pos_integer() | infinity.
%% A key's lifetime in milliseconds.

-type cursor() :: ram_keys:cursor().
%% `start', or what {@link scan/2} has returned on this node.

-type options() :: #{table => table(),
                     timeout => timeout(),
                     ttl => ttl(),
                     reads => linearizable | stale,
                     max_queue => pos_integer()}.
%% `table' defaults to `<<"0">>', and `timeout' to 5000 ms. `ttl' is the lifetime of a written key
%% in milliseconds. `reads => stale' reads what this node has, without waiting. `max_queue' is for
%% {@link watch/2}. A call ignores the options that do not concern it. At a node that has just
%% started, the default timeout begins when `bootstrap_delay' ends.

-type error() :: noproc
               | {timeout, {ram, node()}}
               | {not_applied, unavailable | overloaded | out_of_memory | conflict}
               | badarg.
%% The reasons of the errors that calls raise. `noproc': this node is in no cluster. After
%% `timeout' a write may have been applied, or may still be. After all others it was not.

-type event() :: {put, key(), value()}
               | {delete, key(), erased | expired | evicted | owner_gone | cleared}
               | {edited, key()}
               | cleared
               | {ended, overloaded | unavailable}.
%% What a watch sends, as `{ram, Ref, Event}'. A table's watch gets `cleared' when all keys are
%% deleted at once. `edited' is for a collection that a Redis client has written. Nothing follows
%% `ended'.

-type status() :: #{state := ok | joining | no_quorum | leaving | stopped,
                    health := ok | degraded | down,
                    health_reason := binary(),
                    health_codes := [atom()],
                    leader := node() | undefined,
                    members := [node()],
                    voters := [node()],
                    other_clusters := [node()],
                    waiting_for := binary(),
                    name => binary(),
                    address => binary(),
                    cluster => binary(),
                    version => binary(),
                    lease => boolean(),
                    clock_guard => binary(),
                    durable => boolean(),
                    waits_for_disk => boolean(),
                    disk => off | pending | ok | full,
                    disk_start => none | loading | empty | resumed | damaged | stale,
                    revision | memory | max_memory | reads_local | reads_waited | reads_asked
                        | reads_refused | writes | expired_keys | evicted_keys | disk_bytes | level
                        | clock_stalls => non_neg_integer()}.
%% The optional fields are missing while the state is `stopped'. docs/operating/monitor.md lists
%% the health codes; here they have underscores, as in `no_quorum'. While `waits_for_disk' is true,
%% a new node may serve, but cannot vote yet: see {@link await/1}.

-type fencing_token() :: pos_integer().
%% Each later holder of a lock has a higher one. They start from the wall clock, so that also holds
%% after a restart of all nodes.

-define(NAMES, <<"ram.names">>).
-define(LOCKS, <<"ram.locks">>).

%% The cluster

%% @doc Starts the application. The node joins the cluster of any connected node that has one.
-spec start() -> ok.
start() ->
    {ok, _} = application:ensure_all_started(ram),
    ok.

%% @doc Leaves the cluster and stops the application. A node with a `data_dir' stays a member.
-spec stop() -> ok | {error, term()}.
stop() ->
    application:stop(ram).

%% @doc Starts the application on `Nodes', and returns when they all serve one cluster. If they or
%% other connected nodes already have a cluster, they join it. It bootstraps none while a connected
%% node does not answer. Any node may call this.
-spec start_cluster([node()]) -> ok | {error, term()}.
start_cluster(Nodes) ->
    ram_admin:start_cluster(Nodes).

%% @doc Takes `Nodes' out of their cluster and discards their data. They stay out until
%% {@link start_cluster/1}, {@link add_node/1} or {@link restart_server/0}. The last voter keeps
%% its `data_dir'.
-spec stop_cluster([node()]) -> ok | {error, term()}.
stop_cluster(Nodes) ->
    ram_admin:stop_cluster(Nodes).

%% @doc Starts the application on `Node', and returns when it serves this node's cluster. A node
%% that is in another cluster is refused; remove it first.
-spec add_node(node()) -> ok | {error, term()}.
add_node(Node) ->
    ram_admin:add_node(Node).

%% @doc Takes `Node' out of its cluster, as {@link stop_cluster/1} does, or evicts it if it is down.
%% Returns `ok' also if it is no member. It is refused if the others would lose their quorum.
-spec remove_node(node()) -> ok | {error, term()}.
remove_node(Node) ->
    ram_admin:remove_node(Node).

%% @doc Starts the application here, and returns when this node serves again. It does not wait if
%% too few nodes run ram to form a quorum, so it can be called on one node after the other.
-spec restart_server() -> ok | {error, term()}.
restart_server() ->
    ram_admin:restart_server().

%% @doc Returns all members, sorted, including those that are down but not yet evicted.
-spec nodes() -> [node()].
nodes() ->
    ram_admin:nodes().

%% @doc Returns the other members that this node knows, without waiting.
-spec subcluster_nodes() -> [node()] | not_running.
subcluster_nodes() ->
    case status() of
        #{state := stopped} -> not_running;
        #{members := Members} -> Members -- [node()]
    end.

%% @doc Waits until this node serves reads and writes. Fails at once if the application is not
%% running or the node was taken out. A new node of a durable cluster also waits until it has saved
%% its first snapshot, because until then it cannot take the vote of a node that stops.
%%
%% It also waits while a connected node is in an older cluster, and then fails with `other_cluster'.
%% A VM with distribution bootstraps only after `bootstrap_delay', which starts when the last
%% founder has connected. So at boot allow 7 s more than discovery takes; 30 s is usually enough.
-spec await(timeout()) -> ok | {error, timeout | other_cluster}.
await(Timeout) ->
    case ram_cluster:await_ready(ram_deadline:in(ram_options:timeout(Timeout))) of
        ok -> ok;
        other_cluster -> {error, other_cluster};
        _ -> {error, timeout}
    end.

%% @doc Returns this node's view of the cluster, and its counters. It works in every state.
-spec status() -> status().
status() ->
    ram_admin:status().

%% @equiv recover(#{others_are_dead => false})
-spec recover() -> {ok, Report :: binary()} | {error, term()}.
recover() ->
    recover(#{others_are_dead => false}).

%% @doc Continues from this node's data after a majority of the voters is lost for good. Writes
%% that only the lost nodes had are gone. Without `others_are_dead => true' it changes nothing, and
%% the error names the missing nodes and what could be lost.
-spec recover(#{others_are_dead := boolean()}) -> {ok, Report :: binary()} | {error, term()}.
recover(#{others_are_dead := OthersAreDead}) when is_boolean(OthersAreDead) ->
    ram_admin:recover(OthersAreDead);
recover(Other) ->
    ram_error:badarg("expected #{others_are_dead => boolean()}", Other).

%% Keys

%% @equiv get(Key, undefined)
-spec get(key()) -> value() | undefined.
get(Key) ->
    get(Key, undefined).

%% @doc As {@link get/3}, in the default table. The second argument is never taken as options.
-spec get(key(), Default) -> value() | Default.
get(Key, Default) ->
    %% Any call of another function here is measurable.
    case ?MAY_READ_QUICKLY(Key) andalso ram_nif:get(Key) of
        Plain when is_binary(Plain); is_integer(Plain) -> Plain;
        {ok, Value} -> Value;
        {stored, Bytes} -> ram_value:decode(Bytes);
        error -> Default;
        _ -> get(Key, Default, #{})
    end.

%% @doc Returns the value of `Key', or `Default' if there is none.
-spec get(key(), Default, options()) -> value() | Default.
get(Key, Default, Options) ->
    case ?REPORTED(Options, ram_keys:parse_and_fetch(Key, Options)) of
        {ok, Value} -> Value;
        error -> Default
    end.

%% @equiv fetch(Key, #{})
-spec fetch(key()) -> {ok, value()} | error.
fetch(Key) ->
    fetch(Key, #{}).

%% @doc Returns the value of `Key', or `error' if there is none.
-spec fetch(key(), options()) -> {ok, value()} | error.
fetch(Key, Options) ->
    ?REPORTED(Options, ram_keys:parse_and_fetch(Key, Options)).

%% @equiv put(Key, Value, #{})
-spec put(key(), value()) -> ok.
put(Key, Value) ->
    put(Key, Value, #{}).

%% @doc Sets `Key' to `Value'. Without the option `ttl', the key loses any TTL that it had.
-spec put(key(), value(), options()) -> ok.
put(Key, Value, Options) ->
    ?REPORTED(Options, ram_keys:put(Key, Value, ram_options:parse(Options))).

%% @equiv put_new(Key, Value, #{})
-spec put_new(key(), value()) -> boolean().
put_new(Key, Value) ->
    put_new(Key, Value, #{}).

%% @doc Sets `Key' to `Value' if it has no value, and returns whether it did.
-spec put_new(key(), value(), options()) -> boolean().
put_new(Key, Value, Options) ->
    ?REPORTED(Options, ram_keys:put_new(Key, Value, ram_options:parse(Options))).

%% @equiv delete(Key, #{})
-spec delete(key()) -> ok.
delete(Key) ->
    delete(Key, #{}).

%% @doc Deletes `Key', whether or not it exists.
-spec delete(key(), options()) -> ok.
delete(Key, Options) ->
    ?REPORTED(Options, ram_keys:delete(Key, ram_options:parse(Options))).

%% @equiv take(Key, #{})
-spec take(key()) -> {ok, value()} | error.
take(Key) ->
    take(Key, #{}).

%% @doc Deletes `Key' and returns the value that it had. Of concurrent callers, one gets the value.
-spec take(key(), options()) -> {ok, value()} | error.
take(Key, Options) ->
    ?REPORTED(Options, ram_keys:take(Key, ram_options:parse(Options))).

%% @equiv incr(Key, By, #{})
-spec incr(key(), integer()) -> integer().
incr(Key, By) ->
    incr(Key, By, #{}).

%% @doc Adds `By' to the value of `Key' and returns the sum. An absent key counts as 0. It never
%% conflicts. The value and the sum must be signed 64-bit integers. The option `ttl' applies only
%% if the key has no TTL yet, which suits a rate limit.
-spec incr(key(), integer(), options()) -> integer().
incr(Key, By, Options) ->
    ?REPORTED(Options, ram_keys:incr(Key, By, ram_options:parse(Options))).

%% @equiv update(Key, Default, Fun, #{})
-spec update(key(), value(), fun((value()) -> value())) -> ok.
update(Key, Default, Fun) ->
    update(Key, Default, Fun, #{}).

%% @doc Atomically replaces the value of `Key' with `Fun(Value)'. An absent key gets `Default', not
%% `Fun(Default)'. Without the option `ttl', the key keeps its TTL.
%%
%% `Fun' runs on this node, perhaps more than once and in another process, so it should be quick and
%% have no side effects. If it raises an exception, so does this call, and nothing is written.
%% Concurrent updates of a key run in batches, and only a batch's last value must fit into 16 MiB.
-spec update(key(), value(), fun((value()) -> value()), options()) -> ok.
update(Key, Default, Fun, Options) ->
    ?REPORTED(Options, ram_keys:update(Key, Default, Fun, ram_options:parse(Options))).

%% @equiv get_and_update(Key, Default, Fun, #{})
-spec get_and_update(key(), value(), fun((value()) -> {Reply, value()})) -> Reply.
get_and_update(Key, Default, Fun) ->
    get_and_update(Key, Default, Fun, #{}).

%% @doc As {@link update/4}, but `Fun' returns `{Reply, NewValue}', and the call returns `Reply'.
%% For an absent key, `Fun' is called with `Default'.
-spec get_and_update(key(), value(), fun((value()) -> {Reply, value()}), options()) -> Reply.
get_and_update(Key, Default, Fun, Options) ->
    ?REPORTED(Options, ram_keys:get_and_update(Key, Default, Fun, ram_options:parse(Options))).

%% Caches

%% @equiv get_or_store(Key, Fun, #{})
-spec get_or_store(key(), fun(() -> value())) -> value().
get_or_store(Key, Fun) ->
    get_or_store(Key, Fun, #{}).

%% @doc Returns the value of `Key'. If there is none, one caller in the cluster runs its `Fun', in
%% its own process, and stores the result with the option `ttl'.
%%
%% The other callers wait for the value until their `timeout', by default for 60 s, and then raise
%% `{not_applied, conflict}'. If `Fun' raises an exception, they run their own funs side by side. If
%% its process dies, the next caller runs its own. A value that is written in the meantime stays,
%% and is returned. If the key is deleted in the meantime, the result is returned but not stored. So
%% it is without a quorum, and above seven eighths of `max_memory' unless the key can be evicted.
%% The callers that have waited get a result that finds no room all the same. A result above 16 MiB
%% is returned but not stored, and the waiting callers then run their own funs. If `Fun' calls this
%% function for the same key, that call runs its fun at once, and stores nothing.
%%
%% In a transaction the call is a plain read and write, and waits for nobody.
-spec get_or_store(key(), fun(() -> value()), options()) -> value().
get_or_store(Key, Fun, Options) ->
    ?REPORTED(Options, ram_fill:get_or_store(Key, Fun, Options)).

%% @equiv expire(Key, Ttl, #{})
-spec expire(key(), ttl()) -> boolean().
expire(Key, Ttl) ->
    expire(Key, Ttl, #{}).

%% @doc Gives `Key' a new TTL, or none with `infinity'. Returns whether the key exists.
-spec expire(key(), ttl(), options()) -> boolean().
expire(Key, Ttl, Options) ->
    ?REPORTED(Options, ram_keys:expire(Key, Ttl, ram_options:parse(Options))).

%% @equiv ttl(Key, #{})
-spec ttl(key()) -> {ok, timeout()} | error.
ttl(Key) ->
    ttl(Key, #{}).

%% @doc Returns the milliseconds that `Key' has left, or `error' if it does not exist.
-spec ttl(key(), options()) -> {ok, timeout()} | error.
ttl(Key, Options) ->
    ?REPORTED(Options, ram_keys:parse_and_ttl(Key, Options)).

%% @doc Returns some keys and values of the option `table', perhaps none, and the next cursor. From
%% `start' to `done', each key that exists throughout comes once. It raises `badarg' if the table
%% gets another type or `keypos' meanwhile.
-spec scan(cursor(), options()) -> {[{key(), value()}], cursor() | done}.
scan(Cursor, Options) ->
    ?REPORTED(Options, ram_keys:scan(Cursor, ram_options:parse(Options))).

%% @doc Returns the number of keys in the option `table'.
-spec size(options()) -> non_neg_integer().
size(Options) ->
    ?REPORTED(Options, ram_keys:size(ram_options:parse(Options))).

%% @doc Deletes all keys of the option `table' at once.
-spec clear(options()) -> ok.
clear(Options) ->
    ?REPORTED(Options, ram_keys:clear(ram_options:parse(Options))).

%% Transactions

%% @equiv transaction(Fun, #{})
-spec transaction(fun(() -> Result)) -> Result.
transaction(Fun) ->
    transaction(Fun, #{}).

%% @doc Runs `Fun' as one strictly serializable transaction, and returns its result.
%%
%% The transaction covers this process's calls on keys, in any tables, and those of
%% {@link ram_ets}. Names, locks and watches are not part of it. An exception aborts it and passes
%% through. After a conflict `Fun' runs again, until the option `timeout', so it should have no
%% other side effects. No run sees an inconsistent state. Transactions may be nested.
-spec transaction(fun(() -> Result), options()) -> Result.
transaction(Fun, Options) ->
    ram_error:check_fun(Fun, 0),
    ?REPORTED(none, ram_transaction:run(Fun, deadline(ram_options:parse(Options)))).

%% @doc Returns whether the caller is inside {@link transaction/2}.
-spec is_transaction() -> boolean().
is_transaction() ->
    ram_transaction:is_running().

%% Watches

%% @equiv watch(Key, #{})
-spec watch(key()) -> {ok, reference()}.
watch(Key) ->
    watch(Key, #{}).

%% @doc Sends the caller `{ram, Ref, Event}' for each later change of `Key', once and in order.
%%
%% The watch lasts until {@link unwatch/1}, the caller's exit, or the {@link event()} `ended'. It
%% ends with `overloaded' when the caller's mailbox holds `max_queue' messages (default 10,000), and
%% with `unavailable' when this node stops or has missed changes, or the table has become a bag.
%% Then watch and read again. Without a quorum, the call waits until its `timeout' before it raises.
-spec watch(key(), options()) -> {ok, reference()}.
watch(Key, Options) ->
    ?REPORTED(Options, ram_keys:watch(Key, ram_options:parse(Options))).

%% @equiv watch_table(Table, #{})
-spec watch_table(table()) -> {ok, reference()}.
watch_table(Table) ->
    watch_table(Table, #{}).

%% @doc As {@link watch/2}, for all keys of `Table'.
-spec watch_table(table(), options()) -> {ok, reference()}.
watch_table(Table, Options) when is_map(Options) ->
    Named = Options#{table => Table},
    ?REPORTED(Named, ram_keys:watch_table(ram_options:parse(Named)));
watch_table(_, Options) ->
    ram_error:badarg("the options must be a map", Options).

%% @doc Ends a watch, and removes its events from the caller's mailbox.
-spec unwatch(reference()) -> ok.
unwatch(Ref) ->
    ram_watch:stop(Ref).

%% Names and locks

%% @doc Registers `Pid' under `Name' in the whole cluster, unless the name is taken.
%%
%% The name goes when the process exits, or when its node dies or is cut off. A process that is cut
%% off gets the exit signal `{ram, {name_lost, Name}}' before another can take the name. A
%% supervisor is stopped then, with its children. Under a supervisor, prefer {@link ram_singleton}.
-spec register_name(key(), pid()) -> yes | no.
register_name(Name, Pid) when is_pid(Pid), node(Pid) =:= node() ->
    case ?REPORTED(none, ram_claim:acquire(?NAMES, Name, Pid, signal, no_wait)) of
        {ok, _, _} -> yes;
        taken -> no
    end;
register_name(Name, Pid) when is_pid(Pid) ->
    on_node(node(Pid), register_name, [Name, Pid]);
register_name(_, Other) ->
    ram_error:badarg("not a pid", Other).

%% @doc Frees `Name', whichever process has it. That process's node must be reachable.
-spec unregister_name(key()) -> ok.
unregister_name(Name) ->
    case ?REPORTED(none, ram_claim:revoke(?NAMES, Name, deadline(#options{}))) of
        ok -> ok;
        {elsewhere, Node} -> on_node(Node, unregister_name, [Name])
    end.

%% Only the node of a process writes its names.
on_node(Node, Function, Arguments) ->
    ok = ram_bootstrap_delay:await(),
    try
        erpc:call(Node, ?MODULE, Function, Arguments, ?DEFAULT_TIMEOUT_MS)
    catch
        error:{exception, Reason, Stack} -> erlang:raise(error, Reason, Stack);
        error:{erpc, _} -> ram_error:timeout(["no answer from ", atom_to_binary(Node)])
    end.

%% @doc Returns the process that is registered under `Name'.
-spec whereis_name(key()) -> pid() | undefined.
whereis_name(Name) ->
    ?REPORTED(none, ram_claim:lookup(?NAMES, Name)).

%% @doc Returns the registered names of the whole cluster, in no particular order. It has each name
%% that {@link whereis_name/1} would find throughout the call, once, and no locks or singletons. In
%% a sandbox it has only that sandbox's names.
-spec registered_names() -> [key()].
registered_names() ->
    ?REPORTED(none, ram_claim:names(?NAMES)).

%% @doc Sends `Message' to the process that is registered under `Name'. If there is none, it exits
%% with `{badarg, {Name, Message}}', as `global:send/2' does.
-spec send(key(), term()) -> pid().
send(Name, Message) ->
    case whereis_name(Name) of
        undefined ->
            exit({badarg, {Name, Message}});
        Pid ->
            Pid ! Message,
            Pid
    end.

%% @equiv with_lock(Name, Fun, #{})
-spec with_lock(key(), fun((fencing_token()) -> Result)) -> Result.
with_lock(Name, Fun) ->
    with_lock(Name, Fun, #{}).

%% @doc Takes the cluster-wide lock `Name', runs `Fun' in the caller, and releases the lock.
%%
%% It waits for the lock until the option `timeout', and then raises `{not_applied, conflict}'.
%% With a timeout of 0 it tries once. The write that takes the lock has at least 5 s of its own.
%%
%% The lock is neither reentrant nor fair. A holder that is cut off gets the exit signal
%% `{ram, {name_lost, Name}}'. A VM that is paused cannot be told, so the protected resource should
%% refuse a token lower than the highest that it has seen.
-spec with_lock(key(), fun((fencing_token()) -> Result), options()) -> Result.
with_lock(Name, Fun, Options) ->
    ram_error:check_fun(Fun, 1),
    {Keeper, Token} = ?REPORTED(none, lock(Name, deadline(ram_options:parse(Options)))),
    try
        Fun(Token)
    after
        ram_claim:release(Keeper)
    end.

lock(Name, Deadline) ->
    case ram_claim:acquire(?LOCKS, Name, self(), signal, Deadline) of
        {ok, Keeper, Token} -> {Keeper, Token};
        taken -> ram_error:raise({not_applied, conflict}, "the lock was held until the timeout")
    end.

deadline(#options{timeout = Timeout}) ->
    ram_bootstrap_delay:deadline(Timeout).

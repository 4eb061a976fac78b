%% @private
%% @doc Turns the application's environment into the node's options.
-module(ram_config).

-export([check/0, node_options/0, identity/0, expect/0, join/0, bootstrap_delay/0, loss_notice/0]).
%% For tests.
-export([default_secret/3]).

-include("ram.hrl").

%% DNSCluster and libcluster look for nodes every 5 s. One more second is for the connection.
-define(BOOTSTRAP_DELAY_MS, 6000).
-define(COOKIE_CHARS_MIN, 20).
%% The rest is for the VM, for the log, and for a snapshot that arrives beside the data.
-define(MEMORY_SHARE, 4).

settings() ->
    #{expect => {integer, 1, 64},
      join => addresses,
      bootstrap_delay => milliseconds,
      ip => ip,
      port => {integer, 0, 65535},
      advertise => text,
      secret => text,
      secret_file => text,
      data_dir => path,
      count_downtime => {one_of, [true, false]},
      revisions_from_clock => {one_of, [true, false]},
      no_bootstrap => {one_of, [true, false]},
      adopt_options => {one_of, [true, false]},
      keep_voters => {integer, 3, 15},
      failover_after => milliseconds,
      owner_timeout => milliseconds,
      leave_timeout => milliseconds,
      evict_after => milliseconds,
      non_voting => {one_of, [true, false]},
      no_read_lease => {one_of, [true, false]},
      avoid_leading => {one_of, [true, false]},
      max_voters => {integer, 1, 15},
      max_memory => bytes,
      watch_history => bytes,
      when_full => {one_of, [refuse, expire_first, evict_oldest, allkeys_lru, allkeys_lfu,
                             volatile_lru, volatile_lfu]},
      reads => {one_of, [local, leader, quorum]},
      leases => {one_of, [true, false]},
      clock_drift => float,
      clock_device => device,
      hold_level => {integer, 5, 255},
      test_isolation => {one_of, [true, false]},
      log_level => {one_of, [debug, info, warning, error]}}.

%% @doc Checks the names and types of the settings. The node checks their ranges when it starts.
%% An unknown name is an error, because a misspelled `data_dir' would give a memory-only node.
-spec check() -> ok | {error, binary()}.
check() ->
    Settings = settings(),
    Environment = application:get_all_env(ram),
    %% `release_cursor_count' belongs to the original Erlang library (ostinelli/ram).
    Unknown = [Name || {Name, _} <- Environment, not is_map_key(Name, Settings)] --
        [release_cursor_count, included_applications],
    Invalid = [Name || {Name, Value} <- Environment, is_map_key(Name, Settings),
                       not is_valid(map_get(Name, Settings), Value)],
    case {Unknown, Invalid} of
        {[], []} ->
            ok;
        {[Bad | _], _} ->
            failure("there is no setting ~tp; correct or remove it. The settings are ~w",
                    [Bad, lists:sort(maps:keys(Settings))]);
        {[], [Bad | _]} ->
            failure("the setting ~ts must be ~ts", [Bad, describe(map_get(Bad, Settings))])
    end.

is_valid({integer, Min, Max}, Value) -> is_integer(Value) andalso Value >= Min andalso Value =< Max;
is_valid(milliseconds, Value) -> is_valid({integer, 0, 16#FFFFFFFF}, Value);
is_valid(bytes, Value) -> is_valid({integer, 0, 1 bsl 62}, Value);
is_valid({one_of, Choices}, Value) -> lists:member(Value, Choices);
is_valid(float, Value) -> is_float(Value);
is_valid(ip, Value) -> inet:is_ip_address(Value);
is_valid(text, Value) -> is_binary(Value) orelse io_lib:char_list(Value);
is_valid(path, Value) -> is_valid(text, Value) andalso text(Value) =/= <<>>;
is_valid(device, Value) -> Value =:= auto orelse Value =:= none orelse is_valid(path, Value);
is_valid(addresses, Value) ->
    is_list(Value) andalso lists:all(fun(Each) -> is_valid(text, Each) end, Value).

describe({integer, Min, Max}) -> io_lib:format("an integer from ~b to ~b", [Min, Max]);
describe(milliseconds) -> "a number of milliseconds";
describe(bytes) -> "a number of bytes";
describe({one_of, Choices}) -> io_lib:format("one of ~w", [Choices]);
describe(float) -> "a float";
describe(ip) -> "an IP address as a tuple";
describe(text) -> "a string";
describe(path) -> "a string that is not empty";
describe(device) -> "auto, none, or a path as a string";
describe(addresses) -> "a list of strings of the form HOST:PORT".

%% @doc A non-voting node expects nothing, so discovery never chooses it as a founder.
-spec expect() -> pos_integer() | undefined.
expect() ->
    case application:get_env(ram, non_voting, false) of
        true -> undefined;
        _ -> application:get_env(ram, expect, undefined)
    end.

-spec join() -> [binary()].
join() -> convert(addresses, application:get_env(ram, join, [])).

-spec bootstrap_delay() -> non_neg_integer().
bootstrap_delay() -> application:get_env(ram, bootstrap_delay, ?BOOTSTRAP_DELAY_MS).

%% @doc How long a supervisor that has lost its name may take to stop. The node tells holders at
%% least a fifth of `failover_after' before their names are free, and this is half of that.
-spec loss_notice() -> non_neg_integer().
loss_notice() -> application:get_env(ram, failover_after, 500) div 10.

%% @doc What the options depend on that a running VM can change.
-spec identity() -> {node(), Cookie :: binary()}.
identity() ->
    {node(), crypto:hash(sha256, atom_to_binary(erlang:get_cookie()))}.

%% @doc The argument of {@link ram_nif:start/1}.
-spec node_options() -> {ok, #{atom() => term()}} | {error, binary()}.
node_options() ->
    Given = maps:from_list([{Name, convert(Type, Value)}
                            || {Name, Type} <- maps:to_list(settings()),
                               {ok, Value} <- [application:get_env(ram, Name)]]),
    case listen_ip(Given) of
        {ok, Ip} ->
            Defaults = (default_limit(Given))#{listen => address(Ip, maps:get(port, Given, 0)),
                                               name => node_name()},
            with_secret(maps:merge(Defaults, Given#{test_isolation => ?IS_ISOLATING}), Ip);
        {error, _} = Error ->
            Error
    end.

convert(device, Value) when is_atom(Value) -> atom_to_binary(Value);
convert(Type, Value) when Type =:= text; Type =:= path; Type =:= device -> text(Value);
convert(addresses, Value) -> [text(Address) || Address <- Value];
convert(_, Value) -> Value.

%% A non-voting node adopts the cluster's memory limit.
default_limit(#{non_voting := true}) -> #{};
default_limit(_) -> #{max_memory => ram_nif:available_memory() div ?MEMORY_SHARE}.

%% Without a name, the node is called by its address.
node_name() when node() =:= nonode@nohost -> <<>>;
node_name() -> atom_to_binary(node()).

listen_ip(#{ip := Ip}) ->
    {ok, Ip};
listen_ip(_) ->
    Interface = application:get_env(kernel, inet_dist_use_interface, {0, 0, 0, 0}),
    case {is_alive(), lists:sum(tuple_to_list(Interface))} of
        {false, _} -> {ok, {127, 0, 0, 1}};
        {true, 0} -> resolve(lists:last(string:split(atom_to_list(node()), "@")));
        {true, _} -> {ok, Interface}
    end.

resolve(Host) ->
    case inet:getaddr(Host, inet) of
        {ok, Ip} ->
            {ok, Ip};
        {error, _} ->
            case inet:getaddr(Host, inet6) of
                {ok, Ip} -> {ok, Ip};
                {error, _} -> failure("~ts has no IP address; name one in the setting ip", [Host])
            end
    end.

address(Ip, Port) when tuple_size(Ip) =:= 4 -> text(io_lib:format("~s:~b", [inet:ntoa(Ip), Port]));
address(Ip, Port) -> text(io_lib:format("[~s]:~b", [inet:ntoa(Ip), Port])).

with_secret(Options, _) when is_map_key(secret, Options); is_map_key(secret_file, Options) ->
    case maps:values(maps:with([secret, secret_file], Options)) of
        [<<_, _/binary>>] -> {ok, Options};
        _ -> failure("set either secret or secret_file, and not to an empty string", [])
    end;
with_secret(Options, Ip) ->
    Protocols = case init:get_argument(proto_dist) of {ok, Lists} -> Lists; error -> [] end,
    case default_secret(erlang:get_cookie(), Ip, lists:append(Protocols)) of
        {ok, Secret} -> {ok, Options#{secret => Secret}};
        {error, _} = Error -> Error
    end.

%% @doc Derives the secret from the cookie, whose holder can run any code here anyway. That does not
%% hold for distribution over TLS, where the cookie may be public. And anyone who records a
%% handshake can try out short cookies.
-spec default_secret(atom(), inet:ip_address(), DistributionProtocols :: [string()]) ->
    {ok, binary()} | {error, binary()}.
default_secret(nocookie, _, _) ->
    {ok, binary:encode_hex(crypto:strong_rand_bytes(32))};
default_secret(Cookie, Ip, Protocols) ->
    IsLoopback = element(1, Ip) =:= 127 andalso tuple_size(Ip) =:= 4 orelse
        Ip =:= {0, 0, 0, 0, 0, 0, 0, 1},
    UsesTls = lists:any(fun(Name) -> string:find(Name, "tls") =/= nomatch end, Protocols),
    IsShort = length(atom_to_list(Cookie)) < ?COOKIE_CHARS_MIN,
    if
        UsesTls, not IsLoopback ->
            demand_secret("distribution uses TLS, so the cookie may be public");
        IsShort, not IsLoopback ->
            demand_secret("the cookie has fewer than 20 characters");
        true ->
            Mac = crypto:mac(hmac, sha256, atom_to_binary(Cookie), <<"ram cluster secret 1">>),
            {ok, binary:encode_hex(Mac)}
    end.

demand_secret(Why) ->
    failure("ram cannot derive its secret from the cookie: ~ts. Give all nodes the same setting "
            "secret, made with: openssl rand -hex 32", [Why]).

failure(Format, Arguments) ->
    {error, text(io_lib:format(Format, Arguments))}.

text(Binary) when is_binary(Binary) -> Binary;
text(Characters) -> <<_/binary>> = unicode:characters_to_binary(Characters).

%% @private
%% @doc Rewrites the node's messages, whose advice names the commands and flags of `ram serve', so
%% that it names this application's functions and settings.
-module(ram_wording).

-export([translate/1]).
%% For tests.
-export([phrases/0]).

%% Of two phrases that start at the same place, the longer one is taken.
-spec phrases() -> #{binary() => binary()}.
phrases() ->
    #{<<"ram status">> => <<"ram:status()">>,
      <<"ram recover">> => <<"ram:recover()">>,
      <<"ram recover --others-are-dead">> => <<"ram:recover(#{others_are_dead => true})">>,
      <<"ram leave">> => <<"ram:remove_node(node())">>,
      <<" (RAM.RECOVER OTHERS-ARE-DEAD)">> => <<>>,
      <<"ram dump --stale">> => <<"ram:get(Key, Default, #{reads => stale})">>,
      <<"CONFIG SET maxmemory, ">> => <<>>,
      <<"ram evict">> => <<"ram:remove_node/1">>,
      <<"stop the nodes of the other, move their data directories away, and start them with a "
        "--join list that names a node of the one you keep">> =>
          <<"call ram:stop_cluster/1 with the nodes of the other, and then ram:add_node/1 for each "
            "of them on a node of the one you keep">>,
      <<"without that flag">> => <<"without that setting">>,
      <<"the addresses of --join">> => <<"the connected nodes">>,
      <<"; start all with the same --join">> => <<"; connect all nodes to each other">>,
      <<"; start this node with --shard ">> =>
          <<"; a program cannot embed a node of a shard, so use a Redis client for shard ">>,
      <<"--cluster-secret-file">> => <<"the cookie, or the setting secret">>,
      <<"--cluster-listen">> => <<"the settings ip and port">>,
      <<"--name">> => <<"node name">>}.

-spec translate(binary()) -> binary().
translate(Text) ->
    Phrases = phrases(),
    Found = binary:matches(Text, maps:keys(Phrases)),
    flags_to_settings(lists:foldr(fun(At, In) -> replace(In, At, Phrases) end, Text, Found)).

replace(Text, {Start, Size}, Phrases) ->
    <<Before:Start/binary, Phrase:Size/binary, After/binary>> = Text,
    <<Before/binary, (maps:get(Phrase, Phrases))/binary, After/binary>>.

%% The other settings are named after their flags: --max-memory is max_memory. An error about a flag
%% starts with its name and a colon.
flags_to_settings(Text) ->
    Parts = re:split(Text, "(?|(?<![\\w-])--([a-z][a-z-]*)|^([a-z-]+)(?=: ))", [group]),
    iolist_to_binary([[Plain | [binary:replace(Flag, <<"-">>, <<"_">>, [global]) || Flag <- Flags]]
                      || [Plain | Flags] <- Parts]).

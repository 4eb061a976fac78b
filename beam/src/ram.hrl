%% The options of one call, checked by ram_options.
-record(options, {
    table = <<"0">> :: binary(),
    %% Keys and values are binaries, and are stored as they are.
    raw = false :: boolean(),
    %% Keys have the encoding of an `ordered_set'.
    ordered = false :: boolean(),
    timeout = 5000 :: non_neg_integer(),
    ttl = none :: none | pos_integer(),
    %% `lease' is a linearizable read; `now' takes what this node has applied.
    reads = lease :: ram_nif:read_mode(),
    max_queue = 10000 :: pos_integer()
}).

%% The key of a running transaction in the process dictionary.
-define(TRANSACTION, '$ram_transaction').

-define(IS_INT64(N), (is_integer(N) andalso N >= -(1 bsl 63) andalso N < 1 bsl 63)).

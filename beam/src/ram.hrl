-define(DEFAULT_TABLE, <<"0">>).
-define(DEFAULT_TIMEOUT_MS, 5000).
-define(TABLE_BYTES_MAX, 255).
-define(VALUE_BYTES_MAX, (16 bsl 20)).
%% Of one read of a range.
-define(CHUNK_ROWS_MAX, 512).

%% The options of one call, checked by ram_options.
-record(options, {
    table = ?DEFAULT_TABLE :: binary(),
    %% Keys and values are binaries, and are stored as they are.
    raw = false :: boolean(),
    %% Keys have the encoding of an `ordered_set'.
    ordered = false :: boolean(),
    %% All objects of a key are one row.
    bag = false :: false | bag | duplicate_bag,
    keypos = 1 :: pos_integer(),
    %% The stored definition that these three come from; empty if the table has none. Outside a
    %% transaction, a read that finds another returns to ram_catalog:read/2.
    definition = unknown :: binary() | unknown,
    %% Outside a transaction: the conditions under which the table still has that definition.
    guard = [] :: [ram_nif:operation()],
    %% ram_bootstrap_delay:deadline/1 turns it into a deadline.
    timeout = default :: default | non_neg_integer(),
    ttl = none :: none | infinity | pos_integer(),
    %% `lease' is a linearizable read; `now' takes what this node has applied.
    reads = lease :: ram_nif:read_mode(),
    %% Of this call. Options that outlive the call must not keep it.
    barrier = none :: ram_node:barrier(),
    max_queue = 10000 :: pos_integer()
}).

%% The key of a running transaction in the process dictionary.
-define(TRANSACTION, '$ram_transaction').

%% Thrown to ram_catalog:retry/1 by a write whose guard has failed.
-define(START_AGAIN, '$ram_table_redefined').

%% Thrown to ram_catalog:write/2 by a write that has skipped its read barrier, and cannot commit.
-define(NEEDS_BARRIER, '$ram_needs_barrier').

%% Thrown to ram_catalog:read/2, with the definition that a read has found.
-define(REDEFINED, '$ram_read_redefined').

%% Whether the setting `test_isolation' is on.
-define(IS_ISOLATING, persistent_term:get(ram_sandbox, false)).

%% Reports the errors of a call to telemetry.
-define(REPORTED(Options, Call),
        try Call
        catch error:Reason:Stack -> ram_telemetry:reraise(?FUNCTION_NAME, Options, Reason, Stack)
        end).

%% Such a key is small, without a look by ram_cost.
-define(IS_SIMPLE_KEY(Key),
        (?IS_WORD(Key) orelse (is_binary(Key) andalso byte_size(Key) =< 1024) orelse
         (is_tuple(Key) andalso tuple_size(Key) =:= 2 andalso
          is_atom(element(1, Key)) andalso ?IS_WORD(element(2, Key))))).

%% Whether one call of the NIF may encode the key and read its row.
-define(MAY_READ_QUICKLY(Key),
        ((?IS_SIMPLE_KEY(Key) orelse ram_cost:is_small_key(Key)) andalso
         erlang:get(?TRANSACTION) =:= undefined)).

-define(IS_WORD(Term),
        (is_atom(Term) orelse (is_integer(Term) andalso Term < 1 bsl 58 andalso Term > -1 bsl 58))).

-define(IS_INT64(N), (is_integer(N) andalso N >= -(1 bsl 63) andalso N < 1 bsl 63)).

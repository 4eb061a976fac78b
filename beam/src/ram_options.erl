%% @private
%% @doc Checks the options of a call, and converts its key and value as the table demands.
-module(ram_options).

-export([parse/1, table_name/1, timeout/1, ttl/1]).
-export([encode_key/2, decode_key/2, encode_value/4, keeps_form/4, decode_value/2]).
-export_type([t/0]).

-include("ram.hrl").

-type t() :: #options{}.

-define(TIMEOUT_MAX, 16#FFFFFFFF).  % that of `receive ... after'
-define(TTL_MAX, (1 bsl 48)).

-spec parse(ram:options()) -> t().
parse(Options) when Options =:= #{} -> defaults();
parse(#{table := _} = Options) when map_size(Options) =:= 1 ->
    option(table, map_get(table, Options), #options{});
parse(Options) when is_map(Options) -> maps:fold(fun option/3, defaults(), Options);
parse(Other) -> ram_error:badarg("the options must be a map", Other).

defaults() ->
    case ?IS_ISOLATING of
        false -> #options{};
        true -> #options{table = ram_sandbox:table(?DEFAULT_TABLE)}
    end.

option(table, {raw, Name}, Parsed) -> Parsed#options{table = table_name(Name), raw = true};
option(table, Name, Parsed) -> Parsed#options{table = table_name(Name)};
option(timeout, Timeout, Parsed) -> Parsed#options{timeout = timeout(Timeout)};
option(ttl, Ttl, Parsed) -> Parsed#options{ttl = ttl(Ttl)};
option(reads, stale, Parsed) -> Parsed#options{reads = now};
option(reads, linearizable, Parsed) -> Parsed;
option(max_queue, Max, Parsed) when is_integer(Max), Max > 0 -> Parsed#options{max_queue = Max};
option(Name, Value, _) -> ram_error:badarg("unknown option, or a bad value", {Name, Value}).

-spec table_name(atom() | binary()) -> binary().
table_name(Name) when is_atom(Name) -> table_name(atom_to_binary(Name));
table_name(<<"ram.", _/binary>> = Name) ->
    ram_error:badarg("table names that start with \"ram.\" are reserved", Name);
table_name(Name) when is_binary(Name), byte_size(Name) =< ?TABLE_BYTES_MAX ->
    ram_sandbox:table(Name);
table_name(Other) ->
    ram_error:badarg("a table name is an atom or a binary of at most 255 bytes", Other).

-spec timeout(timeout()) -> non_neg_integer().
timeout(infinity) -> ?TIMEOUT_MAX;
timeout(Timeout) when is_integer(Timeout), Timeout >= 0 -> min(Timeout, ?TIMEOUT_MAX);
timeout(Other) -> ram_error:badarg("a timeout is in milliseconds, or infinity", Other).

-spec ttl(ram:ttl()) -> ram:ttl().
ttl(Ttl) when Ttl =:= infinity; is_integer(Ttl), Ttl > 0, Ttl =< ?TTL_MAX -> Ttl;
ttl(Other) -> ram_error:badarg("a TTL is a positive number of milliseconds, or infinity", Other).

-spec encode_key(term(), t()) -> binary().
encode_key(Key, #options{ordered = true}) -> ram_key:encode_ordered(Key);
encode_key(Key, #options{raw = false}) -> ram_key:encode(Key);
encode_key(Key, #options{raw = true}) -> ram_key:raw(Key).

-spec decode_key(binary(), t()) -> term().
decode_key(Bytes, #options{raw = false}) -> ram_key:decode(Bytes);
decode_key(Bytes, #options{raw = true}) -> Bytes.

%% @doc For `ram', the value of a pair `{Key, Value}' of `ram_ets' is its second element, and that
%% of any other object is the whole object. `Old' is what the value was computed from.
-spec encode_value(ram:key(), term(), Old :: ram_node:stored(), t()) -> binary().
encode_value(_, Value, _, #options{raw = true}) ->
    ram_value:raw(Value);
encode_value(Key, Value, Old, #options{keypos = 1} = Options) ->
    case ram_value:has_key(Old) andalso is_object(Key, Value, Options) of
        true -> ram_value:encode_object(Value, 1);
        false -> ram_value:encode(Value)
    end;
encode_value(Key, Value, _, Options) ->
    is_object(Key, Value, Options) orelse
        ram_error:badarg("a value in this table of ram_ets is a tuple with the key at its keypos",
                         Value),
    ram_value:encode_with_key(Value).

%% @doc Whether {@link encode_value/4} accepts `Value' unless it is too large, and returns bytes
%% that decode to `Value' and can take the place of `Old' in a later call.
-spec keeps_form(ram:key(), term(), Old :: ram_node:stored(), t()) -> boolean().
keeps_form(_, _, _, #options{raw = true}) ->
    false;
keeps_form(Key, Value, Old, #options{keypos = 1} = Options) ->
    not ram_value:has_key(Old) orelse
        is_object(Key, Value, Options) andalso tuple_size(Value) =/= 2;
keeps_form(Key, Value, _, Options) ->
    is_object(Key, Value, Options).

is_object(Key, Value, #options{keypos = At, ordered = Ordered})
  when element(At, Value) =:= Key; Ordered, element(At, Value) == Key ->
    true;
is_object(_, _, _) ->
    false.

%% An `ordered_set' stores even a pair with its key if that contains a whole float.
-spec decode_value(binary(), t()) -> term().
decode_value(Bytes, #options{ordered = true, keypos = 1}) ->
    case ram_value:decode_object(key, Bytes) of
        {_, Value} -> Value;
        Object -> Object
    end;
decode_value(Bytes, #options{raw = false}) -> ram_value:decode(Bytes);
decode_value(Bytes, #options{raw = true}) -> Bytes.

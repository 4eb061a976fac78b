%% @private
%% @doc Converts between the objects of `ram_ets' and the row that holds those of one key.
-module(ram_ets_row).

-export([key/2, try_key/2, encode/3, decode/3, decode_key/3, distinct/2]).

-include("ram.hrl").

%% @doc The key of the object's row.
-spec key(term(), ram_options:t()) -> binary().
key(Object, #options{keypos = At} = Options) when tuple_size(Object) >= At ->
    ram_options:encode_key(element(At, Object), Options);
key(Other, _) ->
    ram_error:badarg("an object is a tuple that has the key position", Other).

%% @doc No table has a key that is a `bad_key'.
-spec try_key(term(), ram_options:t()) -> binary() | bad_key.
try_key(Key, #options{ordered = true}) -> ram_key:try_encode_ordered(Key);
try_key(Key, _) -> ram_key:try_encode(Key).

%% @doc A pair is stored without its key. In an `ordered_set' the bytes of 1.0 decode to 1, so there
%% they may not be enough.
-spec encode(binary(), [tuple(), ...], ram_options:t()) -> binary().
encode(_, Objects, #options{bag = Bag}) when Bag =/= false ->
    ram_value:encode_bag(Objects);
encode(Encoded, [{Key, _} = Pair], #options{ordered = true, keypos = 1}) ->
    case ram_key:decode(Encoded) of
        Key -> ram_value:encode_object(Pair, 1);
        _ -> ram_value:encode_with_key(Pair)
    end;
encode(_, [Object], #options{keypos = At}) ->
    ram_value:encode_object(Object, At).

-spec decode(binary(), ram_node:stored(), ram_options:t()) -> [tuple()].
decode(_, none, _) ->
    [];
decode(Encoded, Stored, #options{bag = false}) ->
    %% As ram_value:decode_object/2, but it decodes the key only for a pair.
    case {ram_value:has_key(Stored), ram_value:decode(Stored)} of
        {true, Object} when is_tuple(Object) -> [Object];
        {true, _} -> [{ram_key:decode(Encoded), Stored}];
        {false, Value} -> [{ram_key:decode(Encoded), Value}]
    end;
decode(_, Stored, Options) ->
    distinct(ram_value:decode_bag(Stored), Options).

%% @doc The key as the row's objects have it.
-spec decode_key(binary(), binary(), ram_options:t()) -> ram:key().
decode_key(Encoded, Stored, #options{ordered = true, keypos = At}) ->
    ram_value:key_of_object(ram_key:decode(Encoded), At, Stored);
decode_key(Encoded, _, _) ->
    ram_key:decode(Encoded).

%% @doc In a `bag', only the first of equal objects counts.
-spec distinct([tuple()], ram_options:t()) -> [tuple()].
distinct([_, _ | _] = Objects, #options{bag = bag}) -> lists:uniq(Objects);
distinct(Objects, _) -> Objects.

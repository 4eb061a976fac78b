%% @private
%% @doc Terms as keys: docs/formats/beam-key.md. The encoder is beam/c_src/key.cc.
-module(ram_key).

-export([encode/1, try_encode/1, raw/1, decode/1]).
-export([encode_ordered/1, try_encode_ordered/1, ordered_prefix/1, is_bound/1]).

-define(KEY_BYTES_MAX, 65535).
-define(BYTES_PER_REDUCTION, 16).
%% The VM counts one for arithmetic on an integer of any size.
-define(BIGNUM_REDUCTIONS, 100).

-define(ESCAPE, 0).
-define(VERSION, 1).
-define(ORDERED_VERSION, 2).
-define(ESCAPED_BINARY, 255).

-define(NEGATIVE, 16#02).
-define(ZERO, 16#03).
-define(FRACTION, 16#04).
-define(HUGE, 16#45).
-define(FLOAT_IN_MAP_KEY, 16#46).
-define(ATOM, 16#50).
-define(REFERENCE, 16#51).
-define(FUN, 16#52).
-define(PORT, 16#53).
-define(PID, 16#54).
-define(TUPLE, 16#55).
-define(MAP, 16#56).
-define(NIL, 16#57).
-define(CONS, 16#58).
-define(BITS, 16#59).

%% Tags of the external term format.
-define(NEW_PID_EXT, 88).
-define(NEWER_REFERENCE_EXT, 90).
-define(SMALL_INTEGER_EXT, 97).
-define(EXPORT_EXT, 113).
-define(ATOM_UTF8_EXT, 118).
-define(V4_PORT_EXT, 120).

-spec encode(term()) -> binary().
encode(Key) ->
    checked(try_encode(Key), Key).

%% @doc For an `ordered_set': keys that compare equal have the same bytes.
-spec encode_ordered(term()) -> binary().
encode_ordered(Key) ->
    checked(try_encode_ordered(Key), Key).

checked(bad_key, Key) ->
    ram_error:badarg("a key has at most 65,535 bytes when encoded, is nested at most 100 "
                     "deep, and contains no local fun or native record", Key);
checked(Bytes, _) ->
    Bytes.

-spec try_encode(term()) -> binary() | bad_key.
try_encode(Key) ->
    case ram_cost:is_small_key(Key) of
        true -> ram_nif:encode_key(Key);
        false -> ram_nif:encode_key_dirty(Key)
    end.

-spec try_encode_ordered(term()) -> binary() | bad_key.
try_encode_ordered(Key) ->
    case ram_cost:is_small_key(Key) of
        true -> ram_nif:encode_ordered_key(Key);
        false -> ram_nif:encode_ordered_key_dirty(Key)
    end.

%% @doc Whether a match pattern matches only itself.
-spec is_bound(term()) -> boolean().
is_bound('_') -> false;
is_bound(Atom) when is_atom(Atom) -> not lists:prefix("$", atom_to_list(Atom));
is_bound([Head | Tail]) -> is_bound(Head) andalso is_bound(Tail);
is_bound(Tuple) when is_tuple(Tuple) -> is_bound(tuple_to_list(Tuple));
is_bound(Term) -> not is_map(Term).  % a map pattern also matches larger maps

%% @doc The bytes with which the ordered encoding of every key that matches the pattern begins.
-spec ordered_prefix(term()) -> binary().
ordered_prefix(Pattern) ->
    prefix([Pattern], <<?ESCAPE, ?ORDERED_VERSION>>).

%% The patterns are those of the terms that follow each other in the encoding.
prefix([Tuple | Rest], Bytes) when is_tuple(Tuple), tuple_size(Tuple) < 255 ->
    prefix(tuple_to_list(Tuple) ++ Rest, <<Bytes/binary, ?TUPLE, (tuple_size(Tuple))>>);
prefix([[Head | Tail] | Rest], Bytes) when byte_size(Bytes) < ?KEY_BYTES_MAX ->
    prefix([Head, Tail | Rest], <<Bytes/binary, ?CONS>>);
prefix([Leaf | Rest], Bytes) when byte_size(Bytes) < ?KEY_BYTES_MAX ->
    case is_bound(Leaf) andalso try_encode_ordered(Leaf) of
        <<?ESCAPE, ?ORDERED_VERSION, Body/binary>> -> prefix(Rest, <<Bytes/binary, Body/binary>>);
        _ -> Bytes
    end;
prefix(_, Bytes) ->
    Bytes.

-spec raw(binary()) -> binary().
raw(Key) when is_binary(Key), byte_size(Key) =< ?KEY_BYTES_MAX ->
    %% A transaction hashes the key, which the VM does not count as work.
    erlang:bump_reductions(1 + byte_size(Key) div ?BYTES_PER_REDUCTION),
    Key;
raw(Key) ->
    ram_error:badarg("a key of a raw table is a binary of at most 65,535 bytes", Key).

%% @doc Never fails. Redis clients can write any bytes; what is no encoding stays a binary.
-spec decode(binary()) -> term().
decode(<<?ESCAPE, ?ESCAPED_BINARY, Binary/binary>>) ->
    Binary;
decode(<<?ESCAPE, ?VERSION, Body/binary>> = Key) ->
    try term(Body, #{}) of
        {Term, <<>>} -> Term;
        {_, Trailer} -> with_floats(Key, Body, Trailer)
    catch
        error:_ -> Key
    end;
decode(<<?ESCAPE, ?ORDERED_VERSION, Body/binary>> = Key) ->
    try term(Body, #{}) of
        {Term, <<>>} -> Term;
        _ -> Key
    catch
        error:_ -> Key
    end;
decode(Binary) ->
    Binary.

%% The trailer follows the body, so a key that has one is read twice.
with_floats(Key, Body, Trailer) ->
    Floats = maps:from_keys([byte_size(Key) - Offset || <<Offset:16>> <= Trailer], true),
    try
        element(1, term(Body, Floats))
    catch
        error:_ -> Key
    end.

%% `Floats' has the numbers of bytes that are left where a whole number is a float.
term(<<?FLOAT_IN_MAP_KEY, In/binary>>, _) ->
    number(In, true);
term(<<Tag, _/binary>> = In, Floats) when Tag =< ?HUGE ->
    number(In, is_map_key(byte_size(In), Floats));
term(<<?ATOM, In/binary>>, _) ->
    {Name, Rest} = text(In),
    {binary_to_atom(Name), Rest};
term(<<?REFERENCE, In/binary>>, _) ->
    {Node, <<Creation:32, Count, Words:Count/binary-unit:32, Rest/binary>>} = external_atom(In),
    LowFirst = lists:reverse([Word || <<Word:4/binary>> <= Words]),
    {external([<<?NEWER_REFERENCE_EXT, Count:16>>, Node, <<Creation:32>>, LowFirst]), Rest};
term(<<?FUN, In/binary>>, _) ->
    {Module, AfterModule} = external_atom(In),
    {Function, <<Arity, Rest/binary>>} = external_atom(AfterModule),
    {external([?EXPORT_EXT, Module, Function, ?SMALL_INTEGER_EXT, Arity]), Rest};
term(<<?PORT, In/binary>>, _) ->
    {Node, <<Creation:32, Number:64, Rest/binary>>} = external_atom(In),
    {external([?V4_PORT_EXT, Node, <<Number:64, Creation:32>>]), Rest};
term(<<?PID, Serial:32, Number:32, In/binary>>, _) ->
    {Node, <<Creation:32, Rest/binary>>} = external_atom(In),
    {external([?NEW_PID_EXT, Node, <<Number:32, Serial:32, Creation:32>>]), Rest};
term(<<?TUPLE, In/binary>>, Floats) ->
    {Size, AfterSize} = count(In),
    {Elements, Rest} = terms(Size, AfterSize, Floats, []),
    {list_to_tuple(Elements), Rest};
term(<<?MAP, In/binary>>, Floats) ->
    {Size, AfterSize} = count(In),
    {Keys, AfterKeys} = terms(Size, AfterSize, Floats, []),
    {Values, Rest} = terms(Size, AfterKeys, Floats, []),
    %% Unlike maps:from_list/1, this yields.
    Add = fun({Key, Value}, Map) -> Map#{Key => Value} end,
    {lists:foldl(Add, #{}, lists:zip(Keys, Values)), Rest};
term(<<?NIL, Rest/binary>>, _) ->
    {[], Rest};
term(<<?CONS, In/binary>>, Floats) ->
    {[Head, Tail], Rest} = terms(2, In, Floats, []),
    {[Head | Tail], Rest};
term(<<?BITS, In/binary>>, _) ->
    {Bytes, <<LastBits, Rest/binary>>} = text(In),
    {<<Bytes:(bit_size(Bytes) - 8 + LastBits)/bits>>, Rest}.

terms(0, Rest, _, Terms) ->
    {lists:reverse(Terms), Rest};
terms(Count, In, Floats, Terms) ->
    {Term, Rest} = term(In, Floats),
    terms(Count - 1, Rest, Floats, [Term | Terms]).

count(<<255, Count:32, Rest/binary>>) -> {Count, Rest};
count(<<Count, Rest/binary>>) -> {Count, Rest}.

text(In) ->
    [Escaped, Rest] = binary:split(In, <<0>>),
    case binary:match(Escaped, <<1>>) of
        nomatch -> {Escaped, Rest};
        _ -> {unescape(Escaped, <<>>), Rest}
    end.

unescape(<<1, Byte, In/binary>>, Out) -> unescape(In, <<Out/binary, (Byte - 1)>>);
unescape(<<Byte, In/binary>>, Out) -> unescape(In, <<Out/binary, Byte>>);
unescape(<<>>, Out) -> Out.

external_atom(In) ->
    {Name, Rest} = text(In),
    {<<?ATOM_UTF8_EXT, (byte_size(Name)):16, Name/binary>>, Rest}.

external(Parts) ->
    binary_to_term(iolist_to_binary([131 | Parts])).

number(<<?ZERO, Rest/binary>>, true) ->
    {0.0, Rest};
number(<<?ZERO, Rest/binary>>, false) ->
    {0, Rest};
number(<<?NEGATIVE, In/binary>>, IsFloat) ->
    {Magnitude, Rest} = magnitude(In, 16#FF, IsFloat),
    {-Magnitude, Rest};
number(In, IsFloat) ->
    magnitude(In, 0, IsFloat).

%% The bytes of a negative number are inverted: `Mask' undoes that.
magnitude(In, Mask, IsFloat) ->
    {Exponent, AfterExponent} = exponent(In, Mask),
    {Mantissa, Scale, Rest} = digits(AfterExponent, Mask, 1, Exponent - 1),
    Whole = Mantissa bsl Scale,
    case not IsFloat andalso (Scale >= 0 orelse Whole bsl -Scale =:= Mantissa) of
        true -> {Whole, Rest};
        %% In two steps: 2^Scale alone may be too small for a float.
        false -> {Mantissa * math:pow(2, Scale div 2) * math:pow(2, Scale - Scale div 2), Rest}
    end.

exponent(<<Tag, High, Low, Rest/binary>>, Mask)
  when Tag bxor Mask =:= ?FRACTION; Tag bxor Mask =:= ?HUGE ->
    {((High bxor Mask) bsl 8) + (Low bxor Mask) - 16#8000, Rest};
exponent(<<Tag, Rest/binary>>, Mask) when Tag bxor Mask > ?FRACTION, Tag bxor Mask < ?HUGE ->
    {(Tag bxor Mask) - ?FRACTION, Rest}.

digits(<<Stored, Rest/binary>>, Mask, Mantissa, Scale) ->
    _ = Mantissa > 1 bsl 64 andalso erlang:bump_reductions(?BIGNUM_REDUCTIONS),
    Byte = Stored bxor Mask,
    Longer = (Mantissa bsl 7) bor (Byte bsr 1),
    case Byte band 1 of
        1 -> digits(Rest, Mask, Longer, Scale - 7);
        0 -> {Longer, Scale - 7, Rest}
    end.

%% @private
%% @doc Ranges of encoded keys (docs/formats/beam-key.md). Those of an `ordered_set' are in byte
%% order, and those of any other table in the order of {@link ram_nif:walk/4}.
-module(ram_range).

-export([all/1, hashed/0, listed/1, among/2, beyond/2, of_patterns/2, up_to/2, merge/3]).
-export_type([t/0, direction/0]).

-type direction() :: forward | backward.
%% The keys with `Lower =< Key < Upper', and the order in which they are read; or those that follow
%% `After', up to and including `Last'; or a list of keys.
-type t() :: {range, direction(), Lower :: binary(), Upper :: binary()}
           | {hashed, After :: binary() | none, Last :: binary() | none}
           | {listed, [binary()]}.

%% @doc Leaves out the keys that other clients have written in another encoding.
-spec all(direction()) -> t().
all(Direction) ->
    of_patterns(['_'], Direction).

%% @doc All keys of a table that is not ordered.
-spec hashed() -> t().
hashed() ->
    {hashed, none, none}.

-spec listed([binary()]) -> t() | done.
listed([]) -> done;
listed(Keys) -> {listed, Keys}.

%% @doc Those of the keys that a read of the range would meet, once each and in its order. The range
%% is one of {@link hashed/0} or {@link of_patterns/2}.
-spec among([binary()], t()) -> t() | done.
among(Keys, {hashed, none, none}) ->
    listed([Key || {_, Key} <- lists:usort([{ram_node:position(Key), Key} || Key <- Keys])]);
among(Keys, {range, Direction, Lower, Upper}) ->
    Sorted = lists:usort([Key || Key <- Keys, Key >= Lower, Key < Upper]),
    listed(case Direction of forward -> Sorted; backward -> lists:reverse(Sorted) end).

%% @doc The part of the range that is read after `Key'.
-spec beyond(binary(), t()) -> t().
beyond(Key, {listed, Keys}) -> {listed, tl(lists:dropwhile(fun(Each) -> Each =/= Key end, Keys))};
beyond(Key, {hashed, _, Last}) -> {hashed, Key, Last};
beyond(Key, {range, forward, _, Upper}) -> {range, forward, <<Key/binary, 0>>, Upper};
beyond(Key, {range, backward, Lower, _}) -> {range, backward, Lower, Key}.

%% @doc The rest: the part up to and including `Key'.
-spec up_to(binary(), t()) -> t().
up_to(Key, {listed, Keys}) ->
    {listed, lists:takewhile(fun(Each) -> Each =/= Key end, Keys) ++ [Key]};
up_to(Key, {hashed, After, _}) -> {hashed, After, Key};
up_to(Key, {range, forward, Lower, _}) -> {range, forward, Lower, <<Key/binary, 0>>};
up_to(Key, {range, backward, _, Upper}) -> {range, backward, Key, Upper}.

%% @doc A range that has all keys that match one of the patterns, of which there is at least one.
-spec of_patterns([term()], direction()) -> t().
of_patterns(Patterns, Direction) ->
    Prefixes = [ram_key:ordered_prefix(Pattern) || Pattern <- Patterns],
    {range, Direction, lists:min(Prefixes), lists:max([successor(Each) || Each <- Prefixes])}.

%% No prefix consists only of bytes 255.
successor(Prefix) ->
    Size = byte_size(Prefix) - 1,
    case Prefix of
        <<Start:Size/binary, 255>> -> successor(Start);
        <<Start:Size/binary, Last>> -> <<Start/binary, (Last + 1)>>
    end.

%% @doc Applies a transaction's writes to the stored rows of a range, and keeps their order. The
%% rows may be decoded only if there are no writes.
-spec merge([ram_nif:row()], #{binary() => ram_node:stored()}, t()) -> [ram_nif:row()].
merge(Rows, Written, _) when map_size(Written) =:= 0 ->
    Rows;
merge(Rows, Written, {listed, Keys}) ->
    Stored = maps:from_list(Rows),
    [{Key, Value} || Key <- Keys, Value <- [maps:get(Key, Written, maps:get(Key, Stored, none))],
                     Value =/= none];
merge(Rows, Written, {hashed, After, Last}) ->
    Place = fun(none) -> none; (Key) -> {ram_node:position(Key), Key} end,
    {From, To} = {Place(After), Place(Last)},
    Kept = [Row || {Key, _} = Row <- Rows, not is_map_key(Key, Written)],
    Placed = [{Place(Key), Row} || {Key, Value} = Row <- Kept ++ maps:to_list(Written),
                                   Value =/= none],
    [Row || {_, Row} <- lists:sort([Each || {At, _} = Each <- Placed,
                                            From =:= none orelse At > From,
                                            To =:= none orelse At =< To])];
merge(Rows, Written, {range, Direction, Lower, Upper}) ->
    Add = fun(Key, Value, In) when Value =/= none, Key >= Lower, Key < Upper -> [{Key, Value} | In];
             (_, _, In) -> In
          end,
    Kept = [Row || {Key, _} = Row <- Rows, not is_map_key(Key, Written)],
    Merged = lists:keysort(1, maps:fold(Add, Kept, Written)),
    case Direction of
        forward -> Merged;
        backward -> lists:reverse(Merged)
    end.

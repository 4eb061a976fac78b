%% @private
%% @doc Decides whether work on a term may run on a normal scheduler, before that work is done.
%%
%% A NIF cannot decide that: to learn the size of a binary that does not start at a byte boundary,
%% it must copy it. The walks here yield, and stop at their limit.
-module(ram_cost).

-export([is_small_key/1, is_small/1, is_small_commit/1, send/2, fields/1]).

-include("ram.hrl").

%% Sizes are counted in simple terms. Each limit is about 0.1 ms of work at worst.
-define(KEY_TERMS_MAX, 512).
-define(TERMS_MAX, 4096).
-define(BYTES_PER_TERM, 16).
%% A pid, port, reference, fun or operation.
-define(COMPLEX, 16).

-spec is_small_key(term()) -> boolean().
is_small_key(Key) when is_binary(Key), byte_size(Key) =< ?KEY_TERMS_MAX * ?BYTES_PER_TERM ->
    true;
is_small_key(Key) when ?IS_SIMPLE_KEY(Key) ->
    true;
is_small_key(Key) ->
    room_after(Key, ?KEY_TERMS_MAX) >= 0.

%% @doc Whether the term is quickly copied or serialized.
-spec is_small(term()) -> boolean().
is_small(Term) ->
    room_after(Term, ?TERMS_MAX) >= 0.

-spec is_small_commit([ram_nif:operation()]) -> boolean().
is_small_commit(Operations) ->
    is_small_commit(Operations, ?TERMS_MAX).

is_small_commit([Operation | Rest], Room) when Room >= 0 ->
    is_small_commit(Rest, room_after(Operation, Room - ?COMPLEX));
is_small_commit(_, Room) ->
    Room >= 0.

%% @doc As `!' to a local process, whose copy of the message does not yield.
-spec send(pid(), term()) -> ok.
send(Pid, Message) ->
    case is_small(Message) of
        true -> Pid ! Message, ok;
        false -> ram_nif:send_dirty(Pid, Message)
    end.

%% Negative if the term does not fit.
room_after(Word, Room) when ?IS_WORD(Word) ->
    Room - 1;
room_after(_, Room) when Room < 0 ->
    Room;
room_after(Tuple, Room) when is_tuple(Tuple) ->
    room_after_elements(Tuple, tuple_size(Tuple), Room - 1);
room_after(Bits, Room) when is_bitstring(Bits) ->
    Room - 1 - byte_size(Bits) div ?BYTES_PER_TERM;
room_after([Head | Tail], Room) ->
    room_after(Tail, room_after(Head, Room - 1));
room_after(Simple, Room) when Simple =:= []; is_float(Simple) ->
    Room - 1;
room_after(Integer, Room) when is_integer(Integer) ->
    Room - erlang:external_size(Integer);
room_after(Map, Room) when map_size(Map) > Room ->
    -1;
room_after(Map, Room) when is_map(Map) ->
    room_after(maps:to_list(Map), Room - 1);
room_after(Fun, Room) when is_function(Fun) ->
    room_after(element(2, erlang:fun_info(Fun, env)), Room - ?COMPLEX);
room_after(Identifier, Room) when is_pid(Identifier); is_port(Identifier);
                                  is_reference(Identifier) ->
    Room - ?COMPLEX;
room_after(Other, Room) ->
    room_after(fields(Other), Room - ?COMPLEX).

%% @doc The values in a native record, which OTP 29 has added. Raises `badarg' for any other term.
-spec fields(term()) -> [term()].
fields(Record) ->
    Module = records,  % older releases lack it
    [Module:get(Name, Record) || Name <- Module:get_field_names(Record)].

room_after_elements(_, Position, Room) when Position =:= 0; Room < 0 ->
    Room;
room_after_elements(Tuple, Position, Room) ->
    room_after_elements(Tuple, Position - 1, room_after(element(Position, Tuple), Room)).

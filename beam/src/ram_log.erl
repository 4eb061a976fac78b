%% @private
%% @doc Passes the node's log lines to `logger', with the metadata `application => ram'.
-module(ram_log).
-behaviour(gen_server).

-export([start_link/0, log/2]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-spec start_link() -> gen_server:start_ret().
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

%% Without a `domain': OTP's default handler drops the events of domains that it does not know.
-spec log(logger:level(), unicode:chardata()) -> ok.
log(Level, Text) ->
    logger:log(Level, "ram: ~ts", [Text], #{application => ram}).

%% It traps exits so that it logs the node's last lines before it stops.
-spec init([]) -> {ok, []}.
init([]) ->
    process_flag(trap_exit, true),
    {ok, []}.

-spec handle_call(term(), gen_server:from(), []) -> {reply, ignored, []}.
handle_call(_, _From, []) ->
    {reply, ignored, []}.

-spec handle_cast(term(), []) -> {noreply, []}.
handle_cast(_, []) ->
    {noreply, []}.

-spec handle_info(term(), []) -> {noreply, []}.
handle_info({log, Severity, Line}, []) ->
    log(element(Severity + 1, {debug, info, warning, error}), reword(Line)),
    {noreply, []};
handle_info(_, []) ->
    {noreply, []}.

%% Discovery is this application's, so the node does not know what it waits for.
reword(<<"waiting: ", _/binary>> = Line) ->
    case ram_admin:waiting_for() of
        <<>> -> ram_wording:translate(Line);
        Text -> ["waiting: ", Text]
    end;
reword(Line) ->
    ram_wording:translate(Line).

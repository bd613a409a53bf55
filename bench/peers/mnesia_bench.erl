%% Mnesia on three Erlang nodes, for a comparison. Reads `transaction LANES MILLISECONDS BYTES` or `dirty …` from the standard
%% input, and answers with writes per second, p50 and p99 in microseconds. Ends when its standard input closes.
-module(mnesia_bench).
-export([follower/1, writer/1]).

-define(KEYS, 10000).

follower(First) ->
    wait(First),
    mnesia:start(),
    io:get_line(""),
    halt().

writer(Others) ->
    [wait(Other) || Other <- Others],
    Nodes = [node() | Others],
    mnesia:start(),
    [wait_for(fun() -> rpc:call(Other, mnesia, system_info, [is_running]) =:= yes end) || Other <- Others],
    {ok, _} = mnesia:change_config(extra_db_nodes, Others),
    {atomic, ok} = mnesia:create_table(bench, [{ram_copies, Nodes}]),
    io:format("ready~n"),
    serve().

serve() ->
    case io:fread("", "~a ~d ~d ~d") of
        {ok, [Act, Lanes, Ms, Bytes]} ->
            {PerSecond, P50, P99} = load(Act, Lanes, Ms, Bytes),
            io:format("~p ~p ~p~n", [PerSecond, P50, P99]),
            serve();
        _ -> halt()
    end.

load(Act, Lanes, Ms, Bytes) ->
    Value = binary:copy(<<"v">>, Bytes),
    Begin = erlang:monotonic_time(microsecond),
    End = Begin + Ms * 1000,
    Self = self(),
    Lane = fun(Number) -> spawn_link(fun() -> Self ! {took, lane(Act, Number, Lanes, Value, End, [])} end) end,
    [Lane(Number) || Number <- lists:seq(1, Lanes)],
    Took = lists:sort(lists:append([receive {took, List} -> List end || _ <- lists:seq(1, Lanes)])),
    Seconds = (erlang:monotonic_time(microsecond) - Begin) / 1.0e6,
    Count = length(Took),
    {Count / Seconds, lists:nth(max(1, Count div 2), Took), lists:nth(max(1, Count * 99 div 100), Took)}.

lane(Act, Number, Step, Value, End, Took) ->
    Before = erlang:monotonic_time(microsecond),
    case Before >= End of
        true -> Took;
        false ->
            Write = fun() -> mnesia:write({bench, Number rem ?KEYS, Value}) end,
            case Act of
                dirty -> mnesia:sync_dirty(Write);
                transaction -> {atomic, ok} = mnesia:sync_transaction(Write)
            end,
            After = erlang:monotonic_time(microsecond),
            lane(Act, Number + Step, Step, Value, End, [After - Before | Took])
    end.

wait(Node) -> wait_for(fun() -> net_adm:ping(Node) =:= pong end).

wait_for(Holds) ->
    case Holds() of
        true -> ok;
        false -> timer:sleep(50), wait_for(Holds)
    end.

# The Elixir modules, on a cluster of one in this VM.

ExUnit.start()
Logger.configure(level: :warning)

defmodule RamTest do
  use ExUnit.Case

  setup do
    :ok = :ram.start()
    on_exit(fn -> :ram.stop() end)
  end

  test "calls on keys take keyword options and answer nil" do
    assert Ram.get(:key) == nil
    assert Ram.put(:key, %URI{host: "a"}, table: :uris) == :ok
    assert Ram.get(:key, :default) == :default
    assert Ram.get(:key, nil, table: :uris) == %URI{host: "a"}
    assert Ram.take(:key, table: :uris) == {:ok, %URI{host: "a"}}
    assert {Ram.put_new(:n, 1), Ram.put_new(:n, 5), Ram.incr(:n)} == {true, false, 2}
    assert Ram.update(:n, 0, &(&1 * 10)) == :ok
    assert {Ram.fetch(:n), Ram.fetch!(:n)} == {{:ok, 20}, 20}
    assert Ram.delete(:n) == :ok
    assert_raise KeyError, fn -> Ram.fetch!(:n) end
  end

  test "errors are exceptions that explain themselves" do
    assert_raise ArgumentError, ~r/unknown option/, fn -> Ram.put(:key, 1, tll: 5) end
    :ok = Ram.stop_cluster([node()])
    assert %ErlangError{original: :noproc} = assert_raise(ErlangError, fn -> Ram.get(:key) end)
    assert %{state: :stopped, leader: nil} = Ram.status()
    assert Ram.recover() == {:error, :no_cluster}
  end

  test "an exception aborts a transaction" do
    abort = fn -> Ram.put(:key, 1) && raise "abort" end
    assert_raise RuntimeError, fn -> Ram.transaction(abort) end
    assert Ram.transaction(fn -> Ram.incr(:key) end, timeout: 10_000) == 1
  end

  test "watches see a key expire" do
    {:ok, of_key} = Ram.watch(:key, table: :cache)
    {:ok, of_table} = Ram.watch_table(:cache)
    Ram.put(:key, 1, table: :cache, ttl: 10)
    assert_receive {:ram, ^of_table, {:put, :key, 1}}, 30_000
    assert_receive {:ram, ^of_key, {:delete, :key, :expired}}, 30_000
    assert Ram.unwatch(of_key) == :ok
    refute_received {:ram, ^of_key, _}
  end

  test "names and locks" do
    name = {:via, Ram, {:agent, 1}}
    assert Ram.whereis({:agent, 1}) == nil
    {:ok, pid} = Agent.start_link(fn -> 0 end, name: name)
    assert Ram.whereis({:agent, 1}) == pid
    Ram.with_lock(:lock, fn token -> Agent.cast(name, fn _ -> token end) end)
    assert Agent.get(name, & &1) > 0
    Agent.stop(name)
  end

  test "the child waits for the cluster, or says what is missing" do
    Process.flag(:trap_exit, true)
    assert {:ok, _} = Supervisor.start_link([{Ram, await: 30_000}], strategy: :one_for_one)
    assert Ram.nodes() == [node()]
    :ok = Ram.remove_node(node())

    assert {:error, {:shutdown, {:failed_to_start_child, Ram, {:timeout, "ram waits for" <> _}}}} =
             Supervisor.start_link([Ram], strategy: :one_for_one)
  end

  test "tables" do
    table = Ram.Table.new(:users, keypos: 2)
    assert Ram.Table.insert(table, [{:user, 1, 0}, {:user, 2, 0}])
    refute Ram.Table.insert_new(table, {:user, 1, 9})
    assert Ram.Table.update_counter(table, 3, 5, default: {:user, 3, 0}) == 5
    assert Ram.Table.update_counter(table, 3, {3, 1}) == 6
    assert Ram.Table.update_element(table, 2, {3, 7})
    assert Ram.Table.select(table, [{{:_, :"$1", 7}, [], [:"$1"]}]) == [2]
    assert {Ram.Table.get(table, 1), Ram.Table.get(table, 9)} == {{:user, 1, 0}, nil}
    assert {Ram.Table.take(table, 1), Ram.Table.member?(table, 1)} == {{:user, 1, 0}, false}
    assert Ram.Table.size(table) == 2
    assert Ram.Table.drop(table)
    assert Ram.Table.size(table) == nil
  end

  test "ordered sets" do
    table = Ram.Table.new(:ordered, type: :ordered_set)
    assert Ram.Table.first(table) == :error
    Ram.Table.insert(table, [{"text"}, {nil}, {1}, {1.0}, {-2}])
    assert Enum.to_list(Ram.Table.stream(table)) === [{-2}, {1.0}, {nil}, {"text"}]
    assert {Ram.Table.first(table), Ram.Table.last(table)} == {{:ok, -2}, {:ok, "text"}}
    assert {Ram.Table.next(table, 5), Ram.Table.prev(table, -2)} == {{:ok, nil}, :error}
    assert Ram.Table.select_reverse(table, [{{:"$1"}, [is_number: :"$1"], [:"$1"]}]) == [1, -2]
  end

  test "a stream is lazy, and covers the table" do
    stream = Ram.Table.stream(:numbers, [{{:"$1"}, [], [:"$1"]}])
    Ram.Table.insert(Ram.Table.new(:numbers), for(n <- 1..2000, do: {n}))
    assert Enum.sort(stream) == Enum.to_list(1..2000)
    assert [{_}, {_}] = :numbers |> Ram.Table.stream() |> Enum.take(2)
    assert Ram.Table.clear(:numbers) && Enum.to_list(stream) == []
  end
end

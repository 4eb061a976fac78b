defmodule Ram do
  @moduledoc """
  A consistent, replicated in-memory key-value store.

  Every node holds all the data. Reads and writes are linearizable: a call sees every write that
  returned before it began, on whichever node. With the setting `:data_dir`, the data also
  survives a restart of all nodes.

      :ok = Ram.put({:user, 42}, %{name: "Ada"}, ttl: 60_000)
      %{name: "Ada"} = Ram.get({:user, 42})

  This is a thin layer over the Erlang module `:ram`. It is also a process registry:
  `{:via, Ram, name}`. `Ram.Table` has tables with the interface of ETS.

  ## Options

    * `:table` - an atom or a binary; default `"0"`. With `{:raw, table}`, keys and values are
      binaries and are not converted.
    * `:timeout` - in milliseconds, or `:infinity`. The default is 5000, and begins when a new
      node's `:bootstrap_delay` ends.
    * `:ttl` - the lifetime of a written key, in milliseconds, or `:infinity`.
    * `:reads` - `:stale` reads what this node has, without waiting.
    * `:max_queue` - see `watch/2`.

  ## Errors

  A bad argument raises `ArgumentError`. Other failures raise `ErlangError`, whose `:original` is a
  `t::ram.error/0`. Only after `{:timeout, _}` may a write have been applied.

  The explanation is in the stack trace. After `rescue`, print it with
  `Exception.format(:error, error.original, __STACKTRACE__)`.
  """

  @type key :: :ram.key()
  @type value :: :ram.value()
  @type options :: [
          table: :ram.table(),
          timeout: timeout(),
          ttl: :ram.ttl(),
          reads: :linearizable | :stale,
          max_queue: pos_integer()
        ]

  @doc """
  A child that holds up its supervisor until this node serves, for at most `:await` milliseconds
  (default 60,000). Put it after what connects the nodes, and before the processes that use ram.
  Like `await/1`, it waits for a new node's disk, but if that times out, it only logs a warning.
  It fails if this node's cluster has met an older one.

      children = [{Cluster.Supervisor, [topologies]}, {Ram, await: 30_000}, MyApp.Worker]
  """
  @spec child_spec(await: timeout()) :: Supervisor.child_spec()
  def child_spec(options) do
    timeout = Keyword.validate!(options, await: 60_000)[:await]
    %{id: __MODULE__, start: {__MODULE__, :start_link, [timeout]}, restart: :transient}
  end

  @doc false
  @spec start_link(timeout()) :: :ignore | {:error, {:timeout | :other_cluster, String.t()}}
  def start_link(timeout) do
    case await(timeout) do
      :ok -> :ignore
      {:error, :other_cluster} -> {:error, {:other_cluster, status().health_reason}}
      {:error, :timeout} -> after_timeout(status())
    end
  end

  defp after_timeout(status) do
    case status do
      %{state: :ok, waits_for_disk: true, waiting_for: what} ->
        :ram_log.log(:warning, "this node serves, but cannot vote yet: it waits for " <> what)
        :ignore

      %{state: :ok} ->
        :ignore

      %{waiting_for: what} ->
        {:error, {:timeout, "ram waits for " <> what}}
    end
  end

  ## Keys

  @doc """
  Returns the value of `key` in the default table, or `default` if there is none.

  Options go into `get/3`. A `default` that consists of options, with `:table`, raises
  `ArgumentError`.
  """
  @spec get(key(), default) :: value() | default when default: var
  def get(key, default \\ nil) do
    if is_list(default) and table_options?(default) do
      raise ArgumentError,
            "the second argument of Ram.get is the default value; " <>
              "call Ram.get(key, nil, #{inspect(default)})"
    end

    get(key, default, [])
  end

  defp table_options?(list) do
    Keyword.keyword?(list) and Keyword.has_key?(list, :table) and
      Keyword.drop(list, [:table, :timeout, :ttl, :reads, :max_queue]) == []
  end

  @doc "Returns the value of `key`, or `default` if there is none."
  @spec get(key(), default, options()) :: value() | default when default: var
  def get(key, default, []), do: :ram.get(key, default)
  def get(key, default, options), do: :ram.get(key, default, to_map(options))

  @doc "Returns the value of `key`, or `:error` if there is none."
  @spec fetch(key(), options()) :: {:ok, value()} | :error
  def fetch(key, options \\ []), do: :ram.fetch(key, to_map(options))

  @doc "Returns the value of `key`, or raises `KeyError`."
  @spec fetch!(key(), options()) :: value()
  def fetch!(key, options \\ []) do
    case fetch(key, options) do
      {:ok, value} -> value
      :error -> raise KeyError, key: key
    end
  end

  @doc "Sets `key` to `value`. Without `:ttl`, the key loses any TTL that it had."
  @spec put(key(), value(), options()) :: :ok
  def put(key, value, options \\ []), do: :ram.put(key, value, to_map(options))

  @doc "Sets `key` to `value` if it has no value, and returns whether it did."
  @spec put_new(key(), value(), options()) :: boolean()
  def put_new(key, value, options \\ []), do: :ram.put_new(key, value, to_map(options))

  @doc "Deletes `key`, whether or not it exists."
  @spec delete(key(), options()) :: :ok
  def delete(key, options \\ []), do: :ram.delete(key, to_map(options))

  @doc "Deletes `key` and returns the value that it had."
  @spec take(key(), options()) :: {:ok, value()} | :error
  def take(key, options \\ []), do: :ram.take(key, to_map(options))

  @doc """
  Adds `by` to a 64-bit integer and returns the sum. An absent key counts as 0. `:ttl` applies only
  if the key has no TTL yet.
  """
  @spec incr(key(), integer(), options()) :: integer()
  def incr(key, by \\ 1, options \\ []), do: :ram.incr(key, by, to_map(options))

  @doc """
  Atomically replaces the value of `key` with `fun.(value)`. An absent key gets `default`, as in
  `Map.update/4`. `fun` may run more than once, and in another process.
  """
  @spec update(key(), value(), (value() -> value()), options()) :: :ok
  def update(key, default, fun, options \\ []) do
    :ram.update(key, default, fun, to_map(options))
  end

  @doc """
  As `update/4`, but `fun` returns `{reply, new_value}`, and the call returns `reply`. For an absent
  key, `fun` is called with `default`.
  """
  @spec get_and_update(key(), value(), (value() -> {reply, value()}), options()) :: reply
        when reply: var
  def get_and_update(key, default, fun, options \\ []) do
    :ram.get_and_update(key, default, fun, to_map(options))
  end

  @doc """
  Runs `fun` as one strictly serializable transaction, and returns its result. An exception aborts
  it and passes through. After a conflict `fun` runs again, so it should have no other side effects.
  """
  @spec transaction((() -> result), options()) :: result when result: var
  def transaction(fun, options \\ []), do: :ram.transaction(fun, to_map(options))

  ## Caches

  @doc """
  Returns the value of `key`. If there is none, one caller in the cluster runs its `fun`, in its own
  process, and stores the result with `:ttl`. The others wait for the value until `:timeout`, by
  default for 60 s. If `fun` raises, they run their own side by side. If its process dies, the next
  caller runs its own. The result is returned but not stored if the key is deleted in the meantime,
  without a quorum, and above seven eighths of `:max_memory` unless the key can be evicted. Those
  who have waited get a result that finds no room all the same. A result above 16 MiB is returned
  but not stored. A call inside the `fun` of the same key runs at once, and stores nothing.
  """
  @spec get_or_store(key(), (() -> value()), options()) :: value()
  def get_or_store(key, fun, options \\ []), do: :ram.get_or_store(key, fun, to_map(options))

  @doc "Gives `key` a new TTL in milliseconds, or none with `:infinity`. Returns whether it exists."
  @spec expire(key(), :ram.ttl(), options()) :: boolean()
  def expire(key, ttl, options \\ []), do: :ram.expire(key, ttl, to_map(options))

  @doc "Returns the milliseconds that `key` has left, or `:error` if it does not exist."
  @spec ttl(key(), options()) :: {:ok, timeout()} | :error
  def ttl(key, options \\ []), do: :ram.ttl(key, to_map(options))

  @doc "Returns a lazy stream of `{key, value}` for `:table`: a snapshot only in a transaction."
  @spec stream(options()) :: Enumerable.t()
  def stream(options \\ []) do
    :start |> Stream.unfold(&scan(&1, options)) |> Stream.concat()
  end

  defp scan(:done, _options), do: nil
  defp scan(cursor, options), do: :ram.scan(cursor, to_map(options))

  @doc "Returns the number of keys in `:table`."
  @spec size(options()) :: non_neg_integer()
  def size(options \\ []), do: :ram.size(to_map(options))

  @doc "Deletes all keys of `:table` at once."
  @spec clear(options()) :: :ok
  def clear(options \\ []), do: :ram.clear(to_map(options))

  ## Watches

  @doc """
  Sends the caller `{:ram, ref, event}` for each later change of `key`; see `t::ram.event/0`. The
  watch ends with `{:ended, :overloaded}` when the mailbox holds `:max_queue` messages (10,000).
  """
  @spec watch(key(), options()) :: {:ok, reference()}
  def watch(key, options \\ []), do: :ram.watch(key, to_map(options))

  @doc "As `watch/2`, for all keys of `table`."
  @spec watch_table(:ram.table(), options()) :: {:ok, reference()}
  def watch_table(table, options \\ []), do: :ram.watch_table(table, to_map(options))

  @doc "Ends a watch, and removes its events from the caller's mailbox."
  @spec unwatch(reference()) :: :ok
  defdelegate unwatch(ref), to: :ram

  ## Names and locks

  @doc """
  Takes the cluster-wide lock `name`, calls `fun` with a fencing token, and releases the lock. It
  waits for the lock until `:timeout`; with 0 it tries once. A holder that is cut off gets the exit
  signal `{:ram, {:name_lost, name}}`.
  """
  @spec with_lock(key(), (:ram.fencing_token() -> result), options()) :: result when result: var
  def with_lock(name, fun, options \\ []), do: :ram.with_lock(name, fun, to_map(options))

  @doc "Returns the process that is registered as `{:via, Ram, name}`, or `nil`."
  @spec whereis(key()) :: pid() | nil
  def whereis(name), do: with(:undefined <- :ram.whereis_name(name), do: nil)

  @doc "Registers `pid` under `name` in the whole cluster, unless the name is taken."
  @spec register_name(key(), pid()) :: :yes | :no
  defdelegate register_name(name, pid), to: :ram

  @doc "Frees `name`, whichever process has it."
  @spec unregister_name(key()) :: :ok
  defdelegate unregister_name(name), to: :ram

  @doc "As `whereis/1`, but returns `:undefined`, as `:via` requires."
  @spec whereis_name(key()) :: pid() | :undefined
  defdelegate whereis_name(name), to: :ram

  @doc "Returns the registered names of the whole cluster, in no particular order."
  @spec registered_names() :: [key()]
  defdelegate registered_names(), to: :ram

  @doc "Sends `message` to the process that is registered under `name`, or exits."
  @spec send(key(), term()) :: pid()
  defdelegate send(name, message), to: :ram

  ## The cluster

  @doc "Waits until this node serves reads and writes. See `:ram.await/1`."
  @spec await(timeout()) :: :ok | {:error, :timeout | :other_cluster}
  defdelegate await(timeout), to: :ram

  @doc "Returns `t::ram.status/0`, with `nil` if there is no leader."
  @spec status() :: map()
  def status do
    with %{leader: :undefined} = status <- :ram.status(), do: %{status | leader: nil}
  end

  @doc "Returns all members of the cluster."
  @spec nodes() :: [node()]
  defdelegate nodes(), to: :ram

  @doc "Returns when all `nodes` serve one cluster. Not needed with the setting `:expect`."
  @spec start_cluster([node()]) :: :ok | {:error, term()}
  defdelegate start_cluster(nodes), to: :ram

  @doc """
  Takes `nodes` out of their cluster and discards their data. The last voter keeps its `:data_dir`.
  """
  @spec stop_cluster([node()]) :: :ok | {:error, term()}
  defdelegate stop_cluster(nodes), to: :ram

  @doc "Returns when `node` serves this node's cluster."
  @spec add_node(node()) :: :ok | {:error, term()}
  defdelegate add_node(node), to: :ram

  @doc "Takes `node` out of its cluster, or evicts it if it is down."
  @spec remove_node(node()) :: :ok | {:error, term()}
  defdelegate remove_node(node), to: :ram

  @doc """
  Continues from this node's data after a majority is lost for good. Without
  `others_are_dead: true` it changes nothing, and the error says what could be lost.
  """
  @spec recover(others_are_dead: boolean()) :: {:ok, String.t()} | {:error, term()}
  def recover(options \\ []), do: :ram.recover(Enum.into(options, %{others_are_dead: false}))

  defp to_map(options) when is_list(options) or is_map(options), do: Map.new(options)

  defp to_map(other) do
    raise ArgumentError, "expected options such as [table: name], got: #{inspect(other)}"
  end
end

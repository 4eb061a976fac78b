defmodule Ram.Singleton do
  @moduledoc """
  Runs one child in the whole cluster. Add it to a supervisor on every node:

      children = [{Ram.Singleton, name: :billing, child: {Billing.Scheduler, []}}]

  It starts a manager, at once and also without a cluster. The manager that gets the lock starts the
  child. If its node is cut off, the child is stopped before another node can get the lock. If the
  child crashes, any node starts it again. The manager exits in neither case.
  """

  @type child :: Supervisor.child_spec() | {module(), term()} | module()

  @doc """
  Returns the child specification of this node's manager. `:child` is what a `Supervisor` takes, or
  a function that makes that from the fencing token.
  """
  @spec child_spec(name: Ram.key(), child: child() | (:ram.fencing_token() -> child())) ::
          :supervisor.child_spec()
  def child_spec(options) do
    options = Keyword.validate!(options, [:name, :child])
    child = normalize(Keyword.fetch!(options, :child))
    :ram_singleton.child_spec(Keyword.fetch!(options, :name), child)
  end

  defp normalize(child) when is_function(child, 1), do: &Supervisor.child_spec(child.(&1), [])
  defp normalize(child), do: Supervisor.child_spec(child, [])

  @doc "Returns the child, on whichever node it runs, or `nil`."
  @spec whereis(Ram.key()) :: pid() | nil
  def whereis(name), do: with(:undefined <- :ram_singleton.whereis(name), do: nil)

  @doc "Lets `GenServer.call/3` address the child as `{:via, Ram.Singleton, name}`."
  @spec whereis_name(Ram.key()) :: pid() | :undefined
  defdelegate whereis_name(name), to: :ram_singleton

  @doc "Sends `message` to the child, or exits."
  @spec send(Ram.key(), term()) :: pid()
  defdelegate send(name, message), to: :ram_singleton
end

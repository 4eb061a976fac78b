defmodule Ram.Test do
  @moduledoc """
  Gives each ExUnit test its own tables, names and locks, so that it can be `async`.

      config :ram, test_isolation: true    # config/test.exs

      setup do: Ram.Test.isolate()
  """

  @compile {:no_warn_undefined, ExUnit.Callbacks}

  @doc """
  Isolates the test's process, and those that have it in `$callers` or `$ancestors`, such as its
  tasks and servers. Their data is deleted when the test exits.
  """
  @spec isolate() :: :ok
  def isolate do
    sandbox = :ram_sandbox.isolate()
    ExUnit.Callbacks.on_exit(fn -> :ram_sandbox.clear(sandbox) end)
  end

  @doc "Lets another local process share the caller's data until the test exits."
  @spec allow(pid()) :: :ok
  defdelegate allow(pid), to: :ram_sandbox
end

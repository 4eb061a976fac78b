defmodule Ram.Test do
  @moduledoc """
  Gives each ExUnit test its own tables, names and locks, so that it can be `async`.

      config :ram, test_isolation: true    # config/test.exs

      setup do: Ram.Test.isolate()
  """

  @compile {:no_warn_undefined, ExUnit.Callbacks}

  @doc """
  Isolates the test's process, and those that have it in `$callers` or `$ancestors`, such as its
  tasks and servers. A name or singleton that they do not have is looked up in the application.

  Their data is deleted when the test exits. The calls of a process that outlives it then raise.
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

defmodule RamTestLife do
  @moduledoc """
  The application of the release in ram_life_SUITE. Like DNSCluster, it connects every five seconds
  to the nodes that it can look up: the files in the folder `$DNS`.

  It prints `booted`, and then answers these input lines. It halts at the end of its input.

    * `probe` evaluates `$PROBE`.
    * `write` starts a writer, which notes each acknowledged write in a file in `ledger`.
    * `pause` ends the writer, as a stop does.
    * `check` reads all writes of all ledgers.
    * `voters` counts the voters.
  """
  use Application

  @discovery_interval 5000
  @write_pause 10

  @impl true
  def start(_, _) do
    discover()
    {:ok, spawn_link(fn -> IO.puts("booted") && obey() end)}
  end

  @impl true
  def prep_stop(_), do: pause()

  defp discover do
    with {:ok, names} <- File.ls(System.fetch_env!("DNS")) do
      for name <- names, do: Node.connect(:"#{name}@127.0.0.1")
    end

    spawn(fn -> Process.sleep(@discovery_interval) && discover() end)
  end

  defp obey do
    case IO.gets("") do
      "probe\n" -> IO.puts("probe #{inspect(elem(Code.eval_string(System.get_env("PROBE")), 0))}")
      "write\n" -> Process.register(spawn(&write/0), :writer) && IO.puts("writing")
      "pause\n" -> pause() && IO.puts("paused")
      "check\n" -> IO.puts("checked #{reporting(&check/0)}")
      "voters\n" -> IO.puts("voters #{length(Ram.status().voters)}")
      _ -> System.halt()
    end

    obey()
  end

  defp write do
    id = System.pid()
    {:ok, ledger} = File.open(Path.join("ledger", id), [:append, :raw])
    write(id, 1, ledger)
  end

  # The ledger has one byte for each write.
  defp write(id, number, ledger) do
    reporting(fn -> :ok = Ram.put({id, number}, number) end)
    :ok = :file.write(ledger, ".")
    if number == 1, do: IO.puts("wrote")

    receive do
      :stop -> :ok
    after
      @write_pause -> write(id, number + 1, ledger)
    end
  end

  defp pause do
    with writer when is_pid(writer) <- Process.whereis(:writer) do
      monitor = Process.monitor(writer)
      send(writer, :stop)
      receive do: ({:DOWN, ^monitor, _, _, _} -> :ok)
    end

    :ok
  end

  defp check do
    length(
      for id <- File.ls!("ledger"), number <- 1..File.stat!(Path.join("ledger", id)).size//1 do
        {^id, ^number} = {id, Ram.get({id, number})}
      end
    )
  end

  defp reporting(fun) do
    fun.()
  catch
    kind, reason -> IO.puts("failed #{inspect({kind, reason, Ram.status()}, limit: :infinity)}")
  end
end

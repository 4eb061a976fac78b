# Makes this repository a mix dependency: docs/embedding/beam.md.

defmodule Mix.Tasks.Compile.RamNif do
  @moduledoc false
  use Mix.Task.Compiler

  @impl true
  def run(_arguments) do
    app = Mix.Project.app_path()
    arguments = ["--nif", Path.join(app, "priv"), "--docs", Path.join(app, "doc")]
    options = [into: IO.stream(:stdio, :line), stderr_to_stdout: true]

    case System.cmd(Path.join(__DIR__, "beam/build"), arguments, options) do
      {_, 0} -> {:ok, []}
      _ -> Mix.raise("ram's native library could not be built; the reason is above")
    end
  end
end

defmodule Ram.MixProject do
  use Mix.Project

  {:ok, [{:application, :ram, app}]} = :file.consult(Path.join(__DIR__, "beam/src/ram.app.src"))
  @app app

  def project do
    [
      app: :ram,
      version: to_string(@app[:vsn]),
      description: to_string(@app[:description]),
      elixir: "~> 1.14",
      compilers: [:ram_nif | Mix.compilers()],
      erlc_paths: ["beam/src"],
      elixirc_paths: ["beam/lib"],
      package: package(),
      docs: [main: "beam", extras: ["docs/embedding/beam.md", "docs/embedding/ets-and-mnesia.md"]]
    ]
  end

  # beam/package adds third_party. Publishing also needs `licenses` and `links`.
  defp package do
    [
      build_tools: ["mix", "rebar3"],
      files: ~w(mix.exs rebar.config README.md CHANGELOG.md THIRD_PARTY_NOTICES.md licenses
                CMakeLists.txt cmake include src third_party/libraft scripts/install_packages
                beam/CMakeLists.txt beam/build beam/c_src beam/lib beam/src
                docs/embedding/beam.md docs/embedding/ets-and-mnesia.md docs/operating/install.md)
    ]
  end

  def application do
    [mod: @app[:mod], registered: @app[:registered], extra_applications: [:crypto]]
  end
end

# The second half of beam/package. It uses the copy of Hex's tarball code that is inside rebar3.

[scratch, output] = System.argv()

rebar3 = System.find_executable("rebar3") || raise "rebar3 is not installed"
{:ok, sections} = :escript.extract(to_charlist(rebar3), [])
{:ok, _} = :zip.extract(sections[:archive], cwd: to_charlist(scratch))
Enum.each(Path.wildcard("#{scratch}/*/ebin"), &Code.append_path/1)

Mix.start()
Code.require_file("mix.exs")
project = Mix.Project.config()

files =
  Enum.flat_map(project[:package][:files], fn entry ->
    base = if String.starts_with?(entry, "third_party/"), do: scratch, else: File.cwd!()
    top = Path.join(base, entry)
    File.exists?(top) || raise "mix.exs lists #{entry}, which does not exist"

    for path <- [top | Path.wildcard("#{top}/**")], File.regular?(path) do
      {to_charlist(Path.relative_to(path, base)), to_charlist(path)}
    end
  end)

metadata =
  [name: "ram", app: "ram", requirements: [], licenses: [], links: []]
  |> Keyword.merge(Keyword.take(project, [:version, :description, :elixir]))
  |> Keyword.merge(project[:package])
  |> Keyword.put(:files, for({name, _} <- files, do: to_string(name)))
  |> Map.new(fn {key, value} -> {to_string(key), value} end)

{:ok, %{tarball: tarball}} = :r3_hex_tarball.create(metadata, files)
{:ok, _} = :r3_hex_tarball.unpack(tarball, :memory)
File.write!(output, tarball)

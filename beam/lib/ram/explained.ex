defmodule Ram.Explained do
  @moduledoc false
  # The explanation of an Erlang error is in its stack trace, which `rescue` ignores for all of
  # ram's reasons but `badarg`. This copies it into the exception.

  @spec explained(Macro.t()) :: Macro.t()
  defmacro explained(call) do
    quote do
      try do
        unquote(call)
      catch
        :error, reason ->
          :erlang.raise(:error, Ram.Explained.explain(reason, __STACKTRACE__), __STACKTRACE__)
      end
    end
  end

  @spec explain(term(), :erlang.stacktrace()) :: term()
  def explain(reason, [{:ram_error, :raise, _, _} | _] = stack)
      when reason == :noproc or is_tuple(reason) do
    %{general: text} = :ram_error.format_error(reason, stack)
    %ErlangError{original: reason, reason: ": #{text}"}
  end

  def explain(reason, _stack), do: reason
end

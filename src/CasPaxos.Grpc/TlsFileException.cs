using CasPaxos.Registers;

namespace CasPaxos.Grpc;

/// <summary>A file of <see cref="TlsFileOptions"/> cannot be used. The message names it, and says why.</summary>
public sealed class TlsFileException : Exception
{
    internal TlsFileException(string setting, string? path, string problem, Exception? cause = null)
        : base($"'{path}' cannot be used: {problem}", cause) => Setting = setting;

    /// <summary>The name of the property of <see cref="TlsFileOptions"/> that names the file.</summary>
    public string Setting
    {
        get => ExceptionData.Get<string>(this) ?? "";
        private init => ExceptionData.Set(this, value);
    }
}

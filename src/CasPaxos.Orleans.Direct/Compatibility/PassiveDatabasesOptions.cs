using CasPaxos.Orleans.Direct;

namespace CasPaxos.Orleans;

#pragma warning disable CA1715 // It keeps the name of the class that it stands for.

/// <summary>
/// The former name of <see cref="DirectRegisterOptions"/>. It is an interface, because the configuration binder would
/// fill a list twice that both a class and its base class declare.
/// </summary>
[Obsolete("Use CasPaxos.Orleans.Direct.DirectRegisterOptions.", DiagnosticId = "CASPAXOS001")]
public interface PassiveDatabasesOptions
{
    /// <inheritdoc cref="DirectRegisterOptions.ConnectionStrings"/>
    IList<string> ConnectionStrings { get; }

    /// <inheritdoc cref="DirectRegisterOptions.Timeout"/>
    TimeSpan Timeout { get; set; }

    /// <inheritdoc cref="DirectRegisterOptions.StartTimeout"/>
    TimeSpan StartTimeout { get; set; }

    /// <inheritdoc cref="DirectRegisterOptions.ConnectionsMax"/>
    int ConnectionsMax { get; set; }

    /// <inheritdoc cref="DirectRegisterOptions.AllowSharedServer"/>
    bool AllowSharedServer { get; set; }
}

namespace CasPaxos.Orleans;

/// <summary>
/// The register has a fence that does not admit the token of a change. Nothing was changed (rule 26).
/// </summary>
[GenerateSerializer, Alias("caspaxos.RegisterGrainFencedException")]
public sealed class RegisterGrainFencedException : RegisterGrainException
{
    /// <summary>Creates the exception.</summary>
    public RegisterGrainFencedException(string message)
        : base(message)
    {
    }
}

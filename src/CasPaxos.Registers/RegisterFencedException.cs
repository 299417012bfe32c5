namespace CasPaxos.Registers;

/// <summary>
/// The register has a fence that does not admit the token of a change. Nothing was changed (rule 26).
/// </summary>
public sealed class RegisterFencedException(RegisterKey key, Outcome.Refused outcome)
    : RegisterException($"Register '{key}' was not changed. {Explanation}", outcome)
{
    internal const string Explanation =
        "The register is fenced. The change has no token, the token of another lock, or that of a former holder. " +
        "Acquire the lock, and use its token.";
}

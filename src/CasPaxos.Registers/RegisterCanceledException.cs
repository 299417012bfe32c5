namespace CasPaxos.Registers;

/// <summary>The caller cancelled the operation. <see cref="Outcome"/> says what is known about it.</summary>
public sealed class RegisterCanceledException : OperationCanceledException
{
    /// <summary>Creates the exception for an operation on a register.</summary>
    public RegisterCanceledException(RegisterKey key, Outcome outcome, CancellationToken cancellationToken)
        : base(
            outcome is Outcome.Unavailable
                ? $"The operation on register '{key}' was cancelled. Nothing was changed."
                : $"The operation on register '{key}' was cancelled. It is unknown whether it was applied.",
            cancellationToken) => Outcome = outcome;

    /// <summary>
    /// Unavailable: nothing was applied, and nothing will be. Unknown: the operation may be applied, now or later.
    /// </summary>
    public Outcome Outcome
    {
        get => field ?? ExceptionData.GetOutcome(this);
        private init => field = ExceptionData.SetOutcome(this, value);
    }
}

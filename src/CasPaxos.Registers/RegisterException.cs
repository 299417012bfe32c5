namespace CasPaxos.Registers;

/// <summary>An operation failed, or its result is unknown. The message says what is known.</summary>
public abstract class RegisterException : Exception
{
    private protected RegisterException(string message, Outcome outcome)
        : base(message) => Outcome = outcome;

    /// <summary>What is known about the operation.</summary>
    public Outcome Outcome
    {
        get => field ?? ExceptionData.GetOutcome(this);
        private init => field = ExceptionData.SetOutcome(this, value);
    }
}
